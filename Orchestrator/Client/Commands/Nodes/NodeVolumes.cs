using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

/// <summary>Warns about the volumes, in all namespaces, that tasks lose when a node is drained or removed.</summary>
internal static class NodeVolumes
{
    public static async Task<string> WarningsAsync(Invocation run, string node, bool isRemoval, CancellationToken ct)
    {
        try
        {
            var views = await NamespaceView.AllAsync(run, ct);
            return string.Concat(await NamespaceView.ReadAsync(views, async view => string.Concat(
                from volume in await view.Run.Api.ListVolumesAsync(node, ct)
                from copy in volume.Copies
                where copy.Slots.Count > 0
                select Warning(view, volume.Name, copy, isRemoval)), ct));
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
                ? VolumeAdvice.Lost(arguments)
                : VolumeAdvice.Movable(arguments);
            text += $" {string.Join(", ", waiting)} will wait until {until}. To run elsewhere, {advice}";
        }
        if (copy.FailsOver.Count > 0)
            text += $"{(waiting.Count > 0 ? "\n " : "")} {string.Join(", ", copy.FailsOver)} will start elsewhere "
                + "without its data (volume failover).";
        return text + "\n";
    }
}
