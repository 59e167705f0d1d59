using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>A container's mount of a project path: a source that is relative to the Compose file.</summary>
/// <param name="Name">the relative form, such as <c>./data</c>, which is the same in every checkout</param>
internal sealed record ProjectMount(string Name, PlannedService Service, ContainerSpecDto Container, MountDto Mount)
{
    public string Source { get; } = Mount.Source!;

    public string Target => Path.TrimEndingDirectorySeparator(Mount.Target!);
}

/// <summary>Decides which project paths stay bind mounts on the nodes, and which are converted to a volume or to an
/// upload (a secret that holds the local files). It collects the bind paths in steps:
/// 1. Start with the paths that were deployed as bind mounts, so that their data stays in use.
/// 2. Add each new path whose files are expected on the nodes.
/// 3. Add each path that contains or lies inside a bind path, because both must show the same files.
/// 4. Convert the paths that overlap no bind path. An already converted path stays so, to keep its data.</summary>
internal static class PathSelection
{
    /// <param name="earlier">the bind-mounted paths of earlier deployments, each with its service</param>
    /// <returns>the mounts to convert</returns>
    public static async Task<List<ProjectMount>> ChooseAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, IEnumerable<BoundPathDto> earlier, CancellationToken ct)
    {
        var mounts = ProjectMountsOf(plan);
        var mayBind = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        var isCliOnNode = cli.Address.SocketPath is not null;
        var hasLocalFiles = cli.Context.PathExists(plan.Folder); // false in the web UI
        var bindsNewPaths = !hasLocalFiles || (isCliOnNode && mayBind && !deployed.HasUploadsOrVolumes);
        var pathsWithVolume = deployed.OverlappingVolumePaths([.. mounts.Select(mount => mount.Name)]);
        var bindPaths = ExistingBindPaths(plan, mounts, deployed, earlier); // step 1
        foreach (var mount in mounts) // step 2
        {
            var hasMountedUploadOrVolume = deployed.IsInUse(mount.Name);
            var isKnownPath = hasMountedUploadOrVolume || bindPaths.Contains(mount.Name)
                || pathsWithVolume.Exists(path => PathNames.Overlap(path, mount.Name)); // even an unmounted volume
            if (isKnownPath)
                continue;
            if (bindsNewPaths || HasTemplate(mount) || (mayBind && IsAssumedOnEveryNode(cli, mount)))
                bindPaths.Add(mount.Name);
            else if (MayHaveOldData(cli, plan, deployed, mount))
            {
                cli.Error.WriteLine($"Warning: {mount.Name} stays a path on the nodes, where the removed service "
                    + $"{mount.Service.Spec.Name} may have left data. To start without that data, use a named volume.");
                bindPaths.Add(mount.Name);
            }
        }
        // Step 3: a bind mount of ./a/b adds its parent ./a. Step 4 then leaves ./a/c a bind mount too.
        var overlapping = mounts.FindAll(mount => OverlapsBindPath(mount) && !IsAlreadyConverted(mount.Name));
        bindPaths.UnionWith(overlapping.Select(mount => mount.Name));
        return mounts.FindAll(mount => !OverlapsBindPath(mount) || IsAlreadyConverted(mount.Name)); // step 4

        bool OverlapsBindPath(ProjectMount mount) => bindPaths.Any(path => PathNames.Overlap(path, mount.Name));

        // A deployed service mounts the path's upload or volume, or the volume of a parent.
        bool IsAlreadyConverted(string path) => deployed.IsInUse(path)
            || pathsWithVolume.Exists(root => PathNames.RelativePath(root, path) is not null && deployed.IsInUse(root));
    }

    /// <summary>Whether a removed service of the same name had writable bind mounts, and so may have left data at this
    /// path on a node. A path that looks like configuration files is assumed to hold no data.</summary>
    private static bool MayHaveOldData(Invocation cli, StackPlan plan, DeployedPaths deployed, ProjectMount mount) =>
        !mount.Mount.ReadOnly && deployed.Bindings.RemovedWriters.Contains(mount.Service.Spec.Name)
        && !PathUploads.IsConfiguration(plan, [mount], LocalTree.Read(cli.Context, mount.Source, []));

    private static List<ProjectMount> ProjectMountsOf(StackPlan plan) => (
        from service in plan.Services
        from container in service.Spec.TaskTemplate.Containers()
        from mount in container.Mounts ?? []
        where mount.Type == "bind" && plan.ProjectPaths.ContainsKey(mount.Source!)
        select new ProjectMount(plan.ProjectPaths[mount.Source!], service, container, mount)).ToList();

    /// <summary>Earlier bind mounts, except for the read-only ones of removed services, which left no data.</summary>
    private static HashSet<string> ExistingBindPaths(
        StackPlan plan, List<ProjectMount> mounts, DeployedPaths deployed, IEnumerable<BoundPathDto> earlier) => earlier
        .Where(path => path.Writable || deployed.HasService(path.Service))
        .Select(path => path.Name).Where(name => name.Length > 0)
        // Project paths that no container mounts directly are the "device" options of volumes.
        .Concat(plan.ProjectPaths.Values.Except(mounts.Select(mount => mount.Name))).ToHashSet();

    private static bool HasTemplate(ProjectMount mount) =>
        (mount.Source + mount.Target).Contains("{{", StringComparison.Ordinal);

    private static bool IsAssumedOnEveryNode(Invocation cli, ProjectMount mount) =>
        ServiceOptions.VolumeFailover.Read(mount.Service.Spec.Labels) // the user lets the tasks start on any node
        || cli.Context.IsOnSharedFileSystem(mount.Source);
}
