using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

/// <summary>Warns about the local volume data that tasks lose access to when a node is drained.</summary>
internal static class NodeVolumes
{
    public static Task<string> DrainWarningsAsync(Invocation cli, string node, CancellationToken ct) =>
        CollectWarningsAsync(
            cli, node,
            (view, name, copy) =>
                copy is { Slots.Count: > 0, MovesInDrain: not true } && !PathNames.IsHostPath(name)
                    ? DrainWarning(view, name, copy)
                    : "",
            ct);

    /// <summary>The warnings for a drain with an explicit deadline, at which every task is stopped.</summary>
    public static Task<string> DeadlineWarningsAsync(Invocation cli, string node, CancellationToken ct) =>
        CollectWarningsAsync(cli, node, DeadlineWarning, ct);

    private static string DeadlineWarning(NamespaceView view, string name, VolumeCopyDto copy) =>
        copy is { Operation: VolumeCopyDto.Restoring, State: not (VolumeCopyDto.Stale or VolumeCopyDto.Incomplete) }
            ? $"Warning: volume {view.Qualify(name)} is {copy.Operation}. If its task is still reading a dump at the "
                + "deadline, the restore fails and may leave partial data.\n"
            : "";

    private static async Task<string> CollectWarningsAsync(
        Invocation cli, string node, Func<NamespaceView, string, VolumeCopyDto, string> describe, CancellationToken ct)
    {
        try
        {
            var views = await NamespaceView.AllAsync(cli, ct);
            return string.Concat(await NamespaceView.ReadAsync(views, async view => string.Concat(
                from volume in await view.Cli.Api.ListVolumesAsync(node, ct)
                from copy in volume.Copies
                select describe(view, volume.Name, copy)), ct));
        }
        catch (CliException)
        {
            return ""; // the node command reports all errors
        }
    }

    private static string DrainWarning(NamespaceView view, string name, VolumeCopyDto copy)
    {
        var text = $"Warning: volume {view.Qualify(name)} stays on node {copy.Node}.";
        var waiting = copy.UsedBy.Except(copy.FailsOver).ToList();
        if (waiting.Count > 0)
        {
            var arguments = view.IsCurrent ? name : $"{name} --namespace {view.Name}";
            var advice = copy.NodeState == "down"
                ? VolumeAdvice.NodeLost(copy.Node, arguments)
                : VolumeAdvice.Movable(arguments);
            text += $" {string.Join(", ", waiting)} will wait until the node is active again. "
                + $"To run elsewhere, {advice}";
        }
        if (copy.FailsOver.Count > 0)
            text += $"{(waiting.Count > 0 ? "\n " : "")} {string.Join(", ", copy.FailsOver)} will start elsewhere "
                + "without its data (volume failover).";
        return text + "\n";
    }
}
