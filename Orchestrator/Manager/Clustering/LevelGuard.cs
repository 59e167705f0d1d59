using MessagePack;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Clustering;

/// <summary>
/// Rejects proposals above the cluster's level (the log format that all managers can read), in case a caller did not
/// check. An older manager would stop at such an entry, which could cause a loss of quorum.
/// </summary>
internal sealed class LevelGuard(StateStore store, IProposer proposer) : IProposer
{
    /// <exception cref="ProposalException">also when an older manager could not read the command</exception>
    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        var level = store.Current.Level;
        if (level < Transaction.CurrentFormat && FormatOf(command) is var format && format > level)
            throw new ProposalException(ProposalFailure.TooNew, $"this change requires cluster level {format}, but "
                + $"the level stays {level} while a manager runs an older version of swarmnet: "
                + "upgrade all managers first");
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
