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
        var command = transaction.ToCommand();
        var applied = command.Length <= IProposer.MaxCommandBytes
            ? await proposer.ProposeAsync(command, ct)
            : await ProposeInPartsAsync(proposer, command, ct);
        StoreInstruments.Writes.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds);
        return applied;
    }

    public static ReadOnlyMemory<byte> ToCommand(this Transaction transaction) =>
        RecordSerializer.Serialize(transaction);

    /// <summary>Only the last entry changes other objects than parts, so the commit is atomic.</summary>
    private static async ValueTask<Applied> ProposeInPartsAsync(
        IProposer proposer, ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        if (command.Length > LargeTransactions.MaxBytes)
            throw TooLarge($"{LargeTransactions.MaxBytes >> 20} MiB. Split it into smaller changes");
        var entry = new Transaction { Format = Transaction.CurrentFormat };
        List<TransactionPart> parts = [.. LargeTransactions.Split(command)];
        try
        {
            foreach (var creation in parts.Select(part => entry with { Changes = [Change.Create(part)] }))
            {
                var applied = await proposer.ProposeAsync(creation.ToCommand(), ct);
                if (applied.Rejection is { Kind: not RefusalKind.Exists }) // an existing part has the same content
                    return applied;
            }
        }
        catch (ProposalException e) when (e.Failure == ProposalFailure.TooNew)
        {
            // A caller that can split its change does so only after this failure.
            throw TooLarge($"{IProposer.MaxCommandBytes >> 20} MiB until all managers are upgraded and reachable. "
                + "Upgrade the managers first");
        }
        entry = entry with { Parts = [.. parts.Select(part => part.Digest)] };
        return await proposer.ProposeAsync(entry.ToCommand(), ct);

        ProposalException TooLarge(string limit) =>
            new(ProposalFailure.TooLarge, $"the change is {command.Length} bytes; the limit is {limit}");
    }
}
