using MessagePack;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Clustering;

/// <summary>
/// The last door before the log: what is above the cluster's level does not pass, whoever forgot to ask. An older
/// manager would stop at it, and with it perhaps the whole group.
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

    /// <summary>The first slot of a <see cref="Transaction"/>.</summary>
    private static long FormatOf(ReadOnlyMemory<byte> command)
    {
        var reader = new MessagePackReader(command);
        reader.ReadArrayHeader();
        return reader.ReadInt64();
    }
}
