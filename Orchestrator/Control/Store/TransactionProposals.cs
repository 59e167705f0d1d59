using System.Diagnostics;
using System.Runtime.CompilerServices;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Control.Store;

public static class TransactionProposals
{
    /// <summary>Completes when the transaction is durable and applied (or rejected as a whole).</summary>
    /// <exception cref="ProposalException">it may or may not be applied later</exception>
    public static ValueTask<Applied> ProposeAsync(
        this IProposer proposer, Transaction transaction, CancellationToken ct) =>
        proposer.ProposeAsync(transaction, UpgradeGate.OldestWritableFormat, ct);

    /// <param name="partFormat">of the parts of a large transaction. Those of a migration must not raise the state's
    /// format, which would open the migration barrier too early</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<Applied> ProposeAsync(
        this IProposer proposer, Transaction transaction, int partFormat, CancellationToken ct)
    {
        using var span = Spans.Start("commit");
        span?.SetTag("swarmnet.changes", transaction.Changes.Length);
        var begin = Stopwatch.GetTimestamp();
        var command = transaction.ToCommand();
        var applied = command.Length <= IProposer.MaxCommandBytes
            ? await proposer.ProposeAsync(command, ct)
            : await ProposeInPartsAsync(proposer, command, transaction.Format, partFormat, ct);
        StoreInstruments.Writes.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds);
        return applied;
    }

    public static ReadOnlyMemory<byte> ToCommand(this Transaction transaction) =>
        RecordSerializer.Serialize(transaction);

    /// <summary>Only the last entry changes other objects than parts, so the commit is atomic.</summary>
    private static async ValueTask<Applied> ProposeInPartsAsync(
        IProposer proposer, ReadOnlyMemory<byte> command, int format, int partFormat, CancellationToken ct)
    {
        if (command.Length > LargeTransactions.MaxBytes)
            throw new ProposalException(ProposalFailure.TooLarge, $"the change is {command.Length} bytes; the limit is "
                + $"{LargeTransactions.MaxBytes >> 20} MiB. Split it into smaller changes");
        List<TransactionPart> parts = [.. LargeTransactions.Split(command)];
        foreach (var part in parts)
        {
            var creation = new Transaction { Format = partFormat, Changes = [Change.Create(part)] };
            var applied = await proposer.ProposeAsync(creation.ToCommand(), ct);
            if (applied.Rejection is { Kind: not RefusalKind.Exists }) // an existing part has the same content
                return applied;
        }
        var entry = new Transaction { Format = format, Parts = [.. parts.Select(part => part.Digest)] };
        return await proposer.ProposeAsync(entry.ToCommand(), ct);
    }
}
