using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

/// <summary>Warns about the volumes, in all namespaces, that tasks lose when a node is drained or removed.</summary>
internal static class NodeVolumes
{
    public static Task<string> WarningsAsync(Invocation run, string node, bool isRemoval, CancellationToken ct) =>
        DescribeAsync(
            run, node, (view, name, copy) => copy.Slots.Count > 0 ? Warning(view, name, copy, isRemoval) : "", ct);

    /// <summary>For a drain that takes the volumes along.</summary>
    public static Task<string> MoveWarningsAsync(Invocation run, string node, CancellationToken ct) =>
        DescribeAsync(run, node, (_, _, copy) => VolumeCalls.OlderNodeWarnings([copy]), ct);

    /// <summary>For a drain with an explicit deadline, which overrides every reason to keep a task running.</summary>
    public static Task<string> DeadlineWarningsAsync(Invocation run, string node, CancellationToken ct) =>
        DescribeAsync(run, node, DeadlineWarning, ct);

    private static string DeadlineWarning(NamespaceView view, string name, VolumeCopyDto copy) =>
        copy is { Operation: VolumeCopyDto.Restoring, State: not (VolumeCopyDto.Stale or VolumeCopyDto.Incomplete) }
            ? $"Warning: volume {view.Qualify(name)} is {copy.Operation}. If its task is still reading a dump at the "
                + "deadline, the restore fails and may leave partial data.\n"
            : "";

    private static async Task<string> DescribeAsync(
        Invocation run, string node, Func<NamespaceView, string, VolumeCopyDto, string> describe, CancellationToken ct)
    {
        try
        {
            var views = await NamespaceView.AllAsync(run, ct);
            return string.Concat(await NamespaceView.ReadAsync(views, async view => string.Concat(
                from volume in await view.Run.Api.ListVolumesAsync(node, ct)
                from copy in volume.Copies
                select describe(view, volume.Name, copy)), ct));
        }
        catch (CliException)
        {
            return ""; // older managers track no volumes, and the node command reports all other errors
        }
    }

    private static string Warning(NamespaceView view, string name, VolumeCopyDto copy, bool isRemoval)
    {
        var text = $"Warning: volume {view.Qualify(name)} stays on node {copy.Node}.";
        var waiting = copy.UsedBy.Except(copy.FailsOver).ToList();
        if (waiting.Count > 0)
        {
            var arguments = view.IsCurrent ? name : $"{name} --namespace {view.Name}";
            var until = isRemoval ? "the host joins again" : "the node is active again";
            var advice = isRemoval || copy.NodeState == "down"
                ? VolumeAdvice.NodeLost(copy.Node, arguments)
                : VolumeAdvice.Movable(arguments);
            text += $" {string.Join(", ", waiting)} will wait until {until}. To run elsewhere, {advice}";
        }
        if (copy.FailsOver.Count > 0)
            text += $"{(waiting.Count > 0 ? "\n " : "")} {string.Join(", ", copy.FailsOver)} will start elsewhere "
                + "without its data (volume failover).";
        var becomesStale = copy.FailsOver.Count > 0 && !isRemoval;
        return text + "\n" + (becomesStale ? VolumeCalls.OlderNodeWarnings([copy]) : "");
    }
}
