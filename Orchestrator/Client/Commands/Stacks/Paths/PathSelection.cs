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

/// <summary>
/// Decides which project paths stay bind mounts on the nodes. The others become volumes, or uploads (secrets that hold
/// the local files). The first deployment of a path decides for all later ones, so that its data stays in use. Paths
/// that overlap must show the same files, so a path that contains or lies inside a bind mount is bind-mounted too.
/// </summary>
internal static class PathSelection
{
    /// <returns>the mounts that become uploads or volumes</returns>
    public static async Task<List<ProjectMount>> ChooseAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, IEnumerable<BoundPathDto> earlier, CancellationToken ct)
    {
        var mounts = ProjectMountsOf(plan);
        var mayMount = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        // Uploads need local files, which the web UI lacks. If the CLI runs on a node, a new stack uses bind mounts,
        // provided that the user may mount host paths.
        var isRemote = cli.Address.SocketPath is null;
        var prefersUploads = cli.Context.PathExists(plan.Folder)
            && (isRemote || !mayMount || deployed.HasUploadsOrVolumes);
        // This includes the paths of leftover volumes, which no service mounts.
        var volumePaths = deployed.OverlappingVolumePaths([.. mounts.Select(mount => mount.Name)]);
        var bindPaths = ExistingBindPaths(plan, mounts, deployed, earlier);
        foreach (var mount in mounts.Where(IsNewPath))
            if (!prefersUploads || HasTemplate(mount) || (mayMount && IsAssumedOnEveryNode(cli, mount)))
                bindPaths.Add(mount.Name);
            else if (MayHaveLeftoverData(mount))
            {
                cli.Error.WriteLine($"Warning: {mount.Name} stays a path on the nodes, where the removed service "
                    + $"{mount.Service.Spec.Name} may have left data. To start without that data, use a named volume.");
                bindPaths.Add(mount.Name);
            }
        // Check overlaps twice: a bind mount of ./a/b forces one of its parent ./a, which then forces one of ./a/c.
        var forcedPaths = mounts.Where(mount => MustBind(mount.Name, bindPaths)).Select(mount => mount.Name);
        var allBindPaths = bindPaths.Concat(forcedPaths).ToHashSet();
        return mounts.FindAll(mount => !MustBind(mount.Name, allBindPaths));

        bool IsMountedAsUploadOrVolume(string path) => deployed.IsInUse(path);

        bool IsNewPath(ProjectMount mount) => !IsMountedAsUploadOrVolume(mount.Name) && !bindPaths.Contains(mount.Name)
            && !volumePaths.Exists(path => PathNames.Overlap(path, mount.Name));

        bool MayHaveLeftoverData(ProjectMount mount) => !mount.Mount.ReadOnly
            && deployed.Bindings.RemovedWriters.Contains(mount.Service.Spec.Name) // it had a writable bind mount
            && !PathUploads.IsConfiguration(plan, [mount], LocalTree.Read(cli.Context, mount.Source, []));

        bool IsInMountedVolume(string path) => volumePaths.Exists(
            root => PathNames.RelativePath(root, path) is not null && IsMountedAsUploadOrVolume(root));

        bool MustBind(string path, HashSet<string> bound) => bound.Any(other => PathNames.Overlap(other, path))
            && !IsMountedAsUploadOrVolume(path) && !IsInMountedVolume(path);
    }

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
