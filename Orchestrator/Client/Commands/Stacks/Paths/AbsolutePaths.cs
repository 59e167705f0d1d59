using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>A new service that writes to an absolute host path on a local disk must stay on one node, where its data
/// is. The managers pin it to that node, unless its replicas can spread. This class finds such paths.</summary>
internal static class AbsolutePaths
{
    /// <summary>Also sets CreateMountpoint where needed, and warns of other new mounts whose content may differ between
    /// nodes. Existing services are not pinned, because their data may be on several nodes already.</summary>
    /// <returns>for each path to pin, the nodes that have it</returns>
    public static async Task<IReadOnlyDictionary<string, PathNodesDto>> FindAsync(
        Invocation cli, StackChanges changes, CancellationToken ct)
    {
        var binds = AbsoluteMounts(changes);
        binds.ForEach(KeepCreateOption);
        var newServiceWrites = binds.FindAll(
            bind => bind is { Change.Current: null, Mount.ReadOnly: false } && !HasSeveralPods(bind.Change.Desired));
        var pathsToPin = new Dictionary<string, PathNodesDto>(StringComparer.Ordinal);
        foreach (var bindsOfPath in binds.Where(bind => bind.DeployedMount is null).GroupBy(bind => bind.Path))
        {
            if (await cli.Api.FindPathsAsync([bindsOfPath.Key], ct) is not { OnLocalDisk: true } locations)
                continue;
            var isPinned = newServiceWrites.Exists(bind => MountSources.Overlap(bind.Path, bindsOfPath.Key));
            if (isPinned)
                pathsToPin[bindsOfPath.Key] = locations;
            // Like Docker Compose, let the engine create the folder, but only if all nodes report that it has no data.
            var isEmptyEverywhere = locations is { Nodes.Count: 0, IsComplete: true };
            foreach (var bind in bindsOfPath)
            {
                if (!isPinned || bind.Change.Current is not null) // existing services are never pinned
                    WarnOfUnpinned(cli, bind, locations);
                else if (bind.Mount.Type == "bind" && isEmptyEverywhere)
                    bind.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
            }
        }
        return pathsToPin;
    }

    /// <summary>Skips global services, project paths, templates, and paths without data, such as /proc.</summary>
    private static List<BindMount> AbsoluteMounts(StackChanges changes) => (
        from change in changes.Services
        where change.Desired.Mode is not ({ Global: not null } or { GlobalJob: not null })
        from mount in change.Desired.Mounts()
        let source = mount.Type == "bind" ? mount.Source : BoundDirectoryOf(mount)
        where source is not null && !changes.ProjectPaths.ContainsKey(source)
        let path = MountSources.Normalize(source)
        where MountSources.IsData(path) && !path.Contains("{{", StringComparison.Ordinal)
        select new BindMount(path, change, mount)).ToList();

    /// <summary>Replicated pods expect to spread over the nodes, and to use each node's own hostPath.</summary>
    private static bool HasSeveralPods(ServiceSpecDto spec) =>
        spec.Labels?.ContainsKey(WorkloadLabels.Origin) == true && spec.Mode?.Replicated?.Replicas > 1;

    /// <returns>the host directory of a volume with <c>o=bind</c>; otherwise null</returns>
    private static string? BoundDirectoryOf(MountDto mount) => mount.VolumeOptions?.DriverConfig?.Options is { } options
        ? Core.Model.VolumeDrivers.BindPathOf(new() { Options = Core.Model.StringMap.Empty.SetItems(options) })
        : null;

    /// <summary>Keeps CreateMountpoint from an earlier deployment: removing it would replace the tasks.</summary>
    private static void KeepCreateOption(BindMount bind)
    {
        if (bind.DeployedMount?.BindOptions is { CreateMountpoint: true })
            bind.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
    }

    private static void WarnOfUnpinned(Invocation cli, BindMount bind, PathNodesDto locations)
    {
        var isUneven = locations is { Nodes.Count: > 0, EmptyNodes.Count: > 0 };
        var mayDiverge = !bind.Mount.ReadOnly && locations.Nodes.Count + locations.EmptyNodes.Count > 1;
        var spec = bind.Change.Desired;
        if (!(isUneven || mayDiverge) || spec.TaskTemplate?.Placement?.Constraints is [_, ..]
            || ServiceOptions.VolumeFailover.Read(spec.Labels))
            return;
        cli.Error.WriteLine($"Warning: service {bind.Change.Name} is not bound to a node by {bind.Path}"
            + (isUneven ? $", which has content only on {string.Join(", ", locations.Nodes)}" : "")
            + ". Add a placement constraint.");
    }

    private sealed record BindMount(string Path, ServiceChange Change, MountDto Mount)
    {
        public MountDto? DeployedMount =>
            Change.Current?.Spec.Mounts().FirstOrDefault(old => old.Source == Mount.Source);
    }
}
