using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Volumes;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Drains the node of one host, like <c>node drain</c> but with a time limit for its tasks.</summary>
/// <param name="cluster">reaches a manager</param>
internal sealed class MachineDrain(Invocation cluster, Machine machine, string nodeId)
{
    private readonly MoveWatcher _moves = new(cluster);

    public static NodeSpecDto SpecFor(NodeSpecDto spec, bool movesVolumes, DateTimeOffset now) => spec with
    {
        Availability = NodeDrain.Availability,
        Labels = movesVolumes ? NodeDrain.WithMoveRequest(spec.Labels, now) : spec.Labels,
    };

    public async Task RunAsync(bool movesVolumes, TimeSpan timeout, CancellationToken ct)
    {
        machine.Report("draining the node");
        var node = await cluster.Api.GetNodeAsync(nodeId, ct);
        var spec = SpecFor(node.Spec, movesVolumes, cluster.Now);
        foreach (var warning in await cluster.Api.UpdateNodeAsync(node, spec, force: false, ct))
            machine.Report($"warning: {warning}");
        if (movesVolumes && !await _moves.FollowDrainAsync(nodeId, ct))
            throw new CliException(
                ExitCode.Failed, "some volumes have not moved", null,
                $"Without {NodeDrain.MoveVolumes}, their tasks stop and wait for the host.");
        var views = await NamespaceView.AllAsync(cluster, ct);
        await machine.WaitAsync("drain", timeout, async () =>
        {
            var tasks = await DrainWatcher.RemainingAsync(views, nodeId, ct);
            return tasks.Count > 0 ? DrainWatcher.BlockedReason(tasks) ?? DrainWatcher.Describe(tasks) : null;
        }, ct);
    }

    /// <summary>A task may write to its image's volume only when it stops, and that volume then moves too.</summary>
    public Task FollowLateMovesAsync(CancellationToken ct) => _moves.FollowDrainAsync(nodeId, ct);
}
