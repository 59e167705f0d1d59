using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Finds the absolute bind mount sources that pin a service to a node, like node affinity. A path pins if it
/// is on a local disk and a new service writes to it. Other new mounts cause a warning if their content may differ
/// between nodes.</summary>
internal static class AbsolutePaths
{
    /// <summary>Existing services keep their placement: their data may be on several nodes already.</summary>
    /// <returns>for each path that pins, the host names of the nodes where it has content</returns>
    public static async Task<IReadOnlyDictionary<string, IReadOnlyList<string>>> FindAsync(
        Invocation cli, StackChanges changes, CancellationToken ct)
    {
        var uses = AbsoluteMounts(changes);
        uses.ForEach(KeepCreateOption);
        var newWriters = uses.FindAll(use => use is { Change.Current: null, Mount.ReadOnly: false });
        var found = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var added in uses.Where(use => use.DeployedMount is null).GroupBy(use => use.Path))
        {
            if (await cli.Api.FindPathsAsync([added.Key], ct) is not { OnLocalDisk: true } search)
                continue;
            var isPinned = newWriters.Exists(use => MountSources.Overlap(use.Path, added.Key));
            if (isPinned)
                found[added.Key] = search.Nodes;
            foreach (var use in added)
            {
                if (!isPinned || use.Change.Current is not null)
                    WarnOfUnpinned(cli, use, search);
                else if (search is { Nodes.Count: 0, IsComplete: true }) // empty everywhere: create it, as Compose does
                    use.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
            }
        }
        return found;
    }

    /// <summary>Skips global services, paths in the project folder, system paths and templates.</summary>
    private static List<BindMount> AbsoluteMounts(StackChanges changes) => (
        from change in changes.Services
        where change.Desired.Mode is not ({ Global: not null } or { GlobalJob: not null })
        from mount in change.Desired.Mounts()
        where mount.Type == "bind" && !changes.ProjectPaths.ContainsKey(mount.Source!)
        let path = MountSources.Normalize(mount.Source!)
        where MountSources.IsData(path) && !path.Contains("{{", StringComparison.Ordinal)
        select new BindMount(path, change, mount)).ToList();

    /// <summary>Keeps CreateMountpoint from an earlier deployment: removing it would replace the tasks.</summary>
    private static void KeepCreateOption(BindMount use)
    {
        if (use.DeployedMount?.BindOptions is { CreateMountpoint: true })
            use.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
    }

    private static void WarnOfUnpinned(Invocation cli, BindMount use, PathNodesDto search)
    {
        var isUneven = search is { Nodes.Count: > 0, EmptyNodes.Count: > 0 };
        var mayDiverge = !use.Mount.ReadOnly && search.Nodes.Count + search.EmptyNodes.Count > 1;
        var spec = use.Change.Desired;
        if (!(isUneven || mayDiverge) || spec.TaskTemplate?.Placement?.Constraints is [_, ..]
            || ServiceOptions.VolumeFailover.Read(spec.Labels))
            return;
        cli.Error.WriteLine($"Warning: service {use.Change.Name} is not bound to a node by {use.Path}"
            + (isUneven ? $", which has content only on {string.Join(", ", search.Nodes)}" : "")
            + ". Add a placement constraint.");
    }

    /// <summary>One service's bind mount. The step's <c>Before</c> is null for a new service.</summary>
    private sealed record BindMount(string Path, ServiceChange Change, MountDto Mount)
    {
        public MountDto? DeployedMount => Change.Current?.Spec.Mounts().FirstOrDefault(old => old.Source == Mount.Source);
    }
}
