using Orchestrator.Control.Containers;

namespace Orchestrator.Manager.Leader.Containers;

/// <summary>Reconciles the records of standalone containers with their engines' reports.</summary>
/// <param name="list">returns null if the node's engine is unreachable</param>
internal sealed class StandaloneSync(
    StateStore store, IProposer proposer, TimeProvider time,
    Func<NodeId, CancellationToken, Task<ObservedContainer[]?>> list)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Runs until cancelled, and calls only the nodes that have such containers.</summary>
    /// <param name="whileLeading">returns null unless this node is the leader</param>
    public static async Task RunAsync(Func<StandaloneSync?> whileLeading, TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            await time.WaitForNextAsync(Interval, ct);
            if (whileLeading() is { } sync)
                await sync.TrySyncAllAsync(ct);
        }
    }

    public async Task TrySyncAsync(NodeId node, CancellationToken ct)
    {
        var before = store.Current;
        if (before.Standalones.Values.All(container => container.NodeId != node))
            return;
        try
        {
            if (await list(node, ct) is { } listed)
                await Task.WhenAll(StandaloneRecords.Decide(before, node, listed, time.GetUtcNow()).Select(change =>
                    proposer.ProposeAsync(Transaction.Of(change) with { At = time.GetUtcNow() }, ct).AsTask()));
        }
        catch (ProposalException)
        {
            // The cluster has no leader. The next round repeats the work.
        }
    }

    private Task TrySyncAllAsync(CancellationToken ct) => Task.WhenAll(store.Current.Standalones.Values
        .Select(container => container.NodeId).Distinct().Select(node => TrySyncAsync(node, ct)));
}
