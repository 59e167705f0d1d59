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
/// the local files). The first deployment of a path decides for all later ones, so that its data stays in use.
/// </summary>
internal static class PathSelection
{
    /// <param name="onNodes">the paths that earlier deployments have bind-mounted on the nodes</param>
    /// <returns>the mounts that become uploads or volumes</returns>
    public static async Task<List<ProjectMount>> ChooseAsync(
        Invocation cli, StackPlan plan, DeployedPaths deployed, IEnumerable<BoundPathDto> onNodes, CancellationToken ct)
    {
        var uses = UsesOf(plan);
        var mayMount = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Permissions.Contains("use host-mount");
        // Uploads need local files, which the web UI lacks. If the CLI runs on a node, a new stack uses bind mounts,
        // provided that the user may mount host paths.
        var isRemote = cli.Address.SocketPath is null;
        var prefersUploads = cli.Context.PathExists(plan.Folder)
            && (isRemote || !mayMount || deployed.HasUploadsOrVolumes);
        var volumes = deployed.OverlappingVolumePaths([.. uses.Select(use => use.Name)]);
        var bindMounts = ExistingBindMounts(plan, uses, deployed, onNodes);
        var undecided = uses.Where(use => !deployed.IsInUse(use.Name) && !bindMounts.Contains(use.Name)
            && !volumes.Exists(path => PathNames.Overlap(path, use.Name)));
        foreach (var use in undecided)
            if (!prefersUploads || HasTemplate(use) || (mayMount && IsAssumedOnEveryNode(cli, use)))
                bindMounts.Add(use.Name);
            else if (MayHaveLeftoverData(use))
            {
                cli.Error.WriteLine($"Warning: {use.Name} stays a path on the nodes, where the removed service "
                    + $"{use.Service.Spec.Name} may have left data. To start without that data, use a named volume.");
                bindMounts.Add(use.Name);
            }
        // Overlapping paths must show the same files. So the parent of a bind mount stays a bind mount, and then so
        // does every other path inside that parent.
        bindMounts.UnionWith(uses.FindAll(IsBindMount).Select(use => use.Name));
        return uses.FindAll(use => !IsBindMount(use));

        bool MayHaveLeftoverData(ProjectMount use) => !use.Mount.ReadOnly
            && deployed.Bindings.RemovedWriters.Contains(use.Service.Spec.Name)
            && !PathUploads.IsConfiguration(plan, [use], LocalTree.Read(cli.Context, use.Source, []));

        // A path that is already deployed as an upload or a volume, or inside a volume, never becomes a bind mount.
        bool IsBindMount(ProjectMount use) => bindMounts.Any(name => PathNames.Overlap(name, use.Name))
            && !deployed.IsInUse(use.Name)
            && !volumes.Exists(path => PathNames.RelativePath(path, use.Name) is not null && deployed.IsInUse(path));
    }

    private static List<ProjectMount> UsesOf(StackPlan plan) => (
        from service in plan.Services
        from container in service.Spec.TaskTemplate.Containers()
        from mount in container.Mounts ?? []
        where mount.Type == "bind" && plan.ProjectPaths.ContainsKey(mount.Source!)
        select new ProjectMount(plan.ProjectPaths[mount.Source!], service, container, mount)).ToList();

    /// <summary>Earlier bind mounts, except for the read-only ones of removed services, which left no data.</summary>
    private static HashSet<string> ExistingBindMounts(
        StackPlan plan, List<ProjectMount> uses, DeployedPaths deployed, IEnumerable<BoundPathDto> onNodes) => onNodes
        .Where(path => path.Writable || deployed.HasService(path.Service))
        .Select(path => path.Name).Where(name => name.Length > 0)
        // Project paths that no container mounts directly are the "device" options of volumes.
        .Concat(plan.ProjectPaths.Values.Except(uses.Select(use => use.Name))).ToHashSet();

    private static bool HasTemplate(ProjectMount use) => (use.Source + use.Target).Contains("{{", StringComparison.Ordinal);

    private static bool IsAssumedOnEveryNode(Invocation cli, ProjectMount use) =>
        ServiceOptions.VolumeFailover.Read(use.Service.Spec.Labels) || cli.Context.IsOnSharedFileSystem(use.Source);
}
