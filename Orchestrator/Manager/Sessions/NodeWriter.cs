using System.Threading.Channels;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions;

/// <summary>Changes one node's row, and decides again when someone else was faster.</summary>
internal sealed class NodeWriter(DispatchingContext context)
{
    private const int MaxAttempts = 20;

    /// <summary>Holds one item while somebody writes in turn.</summary>
    private readonly Channel<bool> _turn = Channel.CreateBounded<bool>(1);

    /// <param name="change">pure; null = nothing to do</param>
    /// <returns>false when there is no such node (any more)</returns>
    /// <exception cref="ProposalException">the change may or may not come about</exception>
    public async Task<bool> ChangeAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (context.Store.Current.Node(id) is not { } node)
                return false;
            if (change(node) is not { } next)
                return true;
            var stored = Formats.ToStore(next, context.Store.Current.Level);
            var applied = await context.Proposer.ProposeAsync(Transaction.Of(Change.Update(stored)), ct);
            if (applied.Accepted)
                return true;
        }
        throw new ProposalException(
            ProposalFailure.Overloaded, $"node {id} is being modified concurrently too often to apply this change");
    }

    /// <summary>
    /// One node after the other: for what each takes from what is free, since all at once would take the same.
    /// </summary>
    /// <inheritdoc cref="ChangeAsync"/>
    public async Task<bool> ChangeInTurnAsync(NodeId id, Func<Node, Node?> change, CancellationToken ct)
    {
        await _turn.Writer.WriteAsync(true, ct);
        try
        {
            return await ChangeAsync(id, change, ct);
        }
        finally
        {
            _turn.Reader.TryRead(out _);
        }
    }
}
