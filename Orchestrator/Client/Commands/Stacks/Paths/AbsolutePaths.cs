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
        Invocation run, StackSteps steps, CancellationToken ct)
    {
        var uses = AbsoluteMounts(steps);
        uses.ForEach(KeepCreateOption);
        var newWriters = uses.FindAll(use => use is { Step.Before: null, Mount.ReadOnly: false });
        var found = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var added in uses.Where(use => use.DeployedMount is null).GroupBy(use => use.Path))
        {
            if (await run.Api.FindPathsAsync([added.Key], ct) is not { OnLocalDisk: true } search)
                continue;
            var isPinned = newWriters.Exists(use => MountSources.Overlap(use.Path, added.Key));
            if (isPinned)
                found[added.Key] = search.Nodes;
            foreach (var use in added)
            {
                if (!isPinned || use.Step.Before is not null)
                    WarnOfUnpinned(run, use, search);
                else if (search is { Nodes.Count: 0, IsComplete: true }) // empty everywhere: create it, as Compose does
                    use.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
            }
        }
        return found;
    }

    /// <summary>Skips global services, paths in the project folder, system paths and templates.</summary>
    private static List<BindMount> AbsoluteMounts(StackSteps steps) => (
        from step in steps.Services
        where step.Wanted.Mode is not ({ Global: not null } or { GlobalJob: not null })
        from mount in step.Wanted.Mounts()
        where mount.Type == "bind" && !steps.ProjectPaths.ContainsKey(mount.Source!)
        let path = MountSources.Normalize(mount.Source!)
        where MountSources.IsData(path) && !path.Contains("{{", StringComparison.Ordinal)
        select new BindMount(path, step, mount)).ToList();

    /// <summary>Keeps CreateMountpoint from an earlier deployment: removing it would replace the tasks.</summary>
    private static void KeepCreateOption(BindMount use)
    {
        if (use.DeployedMount?.BindOptions is { CreateMountpoint: true })
            use.Mount.BindOptions ??= new BindOptionsDto { CreateMountpoint = true };
    }

    private static void WarnOfUnpinned(Invocation run, BindMount use, PathNodesDto search)
    {
        var isUneven = search is { Nodes.Count: > 0, EmptyNodes.Count: > 0 };
        var mayDiverge = !use.Mount.ReadOnly && search.Nodes.Count + search.EmptyNodes.Count > 1;
        var spec = use.Step.Wanted;
        if (!(isUneven || mayDiverge) || spec.TaskTemplate?.Placement?.Constraints is [_, ..]
            || ServiceOptions.VolumeFailover.Read(spec.Labels))
            return;
        run.Error.WriteLine($"Warning: service {use.Step.Name} is not bound to a node by {use.Path}"
            + (isUneven ? $", which has content only on {string.Join(", ", search.Nodes)}" : "")
            + ". Add a placement constraint.");
    }

    /// <summary>One service's bind mount. The step's <c>Before</c> is null for a new service.</summary>
    private sealed record BindMount(string Path, ServiceStep Step, MountDto Mount)
    {
        public MountDto? DeployedMount => Step.Before?.Spec.Mounts().FirstOrDefault(old => old.Source == Mount.Source);
    }
}
