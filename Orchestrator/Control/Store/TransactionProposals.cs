using System.Diagnostics;
using System.Runtime.CompilerServices;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Store;

public static class TransactionProposals
{
    /// <summary>Completes when the transaction is durable and applied (or rejected as a whole).</summary>
    /// <exception cref="ProposalException">it may or may not be applied later</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<Applied> ProposeAsync(
        this IProposer proposer, Transaction transaction, CancellationToken ct)
    {
        using var span = Spans.Start("commit");
        span?.SetTag("swarmnet.changes", transaction.Changes.Length);
        var begin = Stopwatch.GetTimestamp();
        var applied = await proposer.ProposeAsync(transaction.ToCommand(), ct);
        StoreInstruments.Writes.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds);
        return applied;
    }

    public static ReadOnlyMemory<byte> ToCommand(this Transaction transaction) =>
        RecordSerializer.Serialize(transaction);
}
