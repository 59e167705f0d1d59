using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Manager.Sessions;

[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds no resource.")]
internal sealed class NodeWriter(DispatchingContext context)
{
    private const int MaxAttempts = 20;

    private readonly SemaphoreSlim _writeLock = new(1);

    /// <param name="change">a pure function; returns null if there is nothing to change</param>
    /// <returns>false if the node does not exist</returns>
    /// <exception cref="ProposalException">the change may or may not be committed</exception>
    public async Task<bool> ChangeAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (context.Store.Current.Node(id) is not { } node)
                return false;
            if (change(node) is not { } next)
                return true;
            var applied = await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(next)), ct);
            if (applied.Accepted)
                return true;
        }
        throw new ProposalException(
            ProposalFailure.Overloaded, $"node {id} is being modified concurrently too often to apply this change");
    }

    /// <summary>Serializes changes that allocate from a shared pool, or all would pick the same free value.</summary>
    /// <inheritdoc cref="ChangeAsync"/>
    public async Task<bool> ChangeSerialAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        using var permit = await _writeLock.AcquireAsync(ct);
        return await ChangeAsync(id, change, ct);
    }
}
