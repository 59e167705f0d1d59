using MessagePack;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Rejects proposals above the log format that all managers can read. An older manager would stop at such an
/// entry. Behind the <see cref="MigrationBarrier"/>, this is every proposal.</summary>
internal sealed class FormatGuard(StateStore store, IProposer proposer) : IProposer
{
    /// <exception cref="ProposalException">also when an older manager could not read the command</exception>
    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        var enabled = store.Current.Format;
        if (enabled < Transaction.CurrentFormat && FormatOf(command) > enabled)
            throw new ProposalException(ProposalFailure.TooNew,
                $"this change requires log format {FormatOf(command)}, but the cluster stays at format {enabled} until "
                + "all managers are upgraded and reachable: upgrade the managers first");
        return proposer.ProposeAsync(command, ct);
    }

    public ValueTask ReadBarrierAsync(CancellationToken ct) => proposer.ReadBarrierAsync(ct);

    /// <summary>Reads the first field of a serialized <see cref="Transaction"/>.</summary>
    private static long FormatOf(ReadOnlyMemory<byte> command)
    {
        using var reader = new MessagePackReader(command);
        reader.ReadArrayHeader();
        return reader.ReadInt64();
    }
}
