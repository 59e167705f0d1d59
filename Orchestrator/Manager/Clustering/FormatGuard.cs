using MessagePack;

namespace Orchestrator.Manager.Clustering;

/// <summary>Rejects proposals above the format version ("level" in messages) that all managers can read.</summary>
/// <remarks>A second check after the callers' own: an older manager would stop at such an entry, and the cluster could
/// lose its quorum.</remarks>
internal sealed class FormatGuard(StateStore store, IProposer proposer) : IProposer
{
    /// <exception cref="ProposalException">also when an older manager could not read the command</exception>
    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        var enabled = store.Current.Format;
        if (enabled < Transaction.CurrentFormat && FormatOf(command) > enabled)
            throw new ProposalException(ProposalFailure.TooNew,
                $"this change requires cluster level {FormatOf(command)}, but the level stays {enabled} while a "
                + "manager runs an older version of swarmnet: upgrade all managers first");
        return proposer.ProposeAsync(command, ct);
    }

    public ValueTask ReadBarrierAsync(CancellationToken ct) => proposer.ReadBarrierAsync(ct);

    /// <summary>Reads the first field of a serialized <see cref="Transaction"/>.</summary>
    private static long FormatOf(ReadOnlyMemory<byte> command)
    {
        var reader = new MessagePackReader(command);
        reader.ReadArrayHeader();
        return reader.ReadInt64();
    }
}
