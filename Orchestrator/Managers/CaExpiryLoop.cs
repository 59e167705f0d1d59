using Microsoft.Extensions.Logging;
using Orchestrator.Primitives;
using Orchestrator.Security;
using Orchestrator.Store;

namespace Orchestrator.Managers;

/// <summary>Starts a CA rotation before the cluster's CA expires, while this manager leads.</summary>
internal sealed partial class CaExpiryLoop(
    StateStore store, IProposer proposer, TimeProvider time, IdSource ids, ILogger logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(10);

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await CheckAsync(ct);
            await Task.Delay(Period, time, ct);
        }
    }

    /// <summary>A node that cannot follow is no obstacle here: the rotation waits for it, and names it.</summary>
    public async Task CheckAsync(CancellationToken ct)
    {
        var now = time.GetUtcNow();
        if (store.Current is not { Level: >= Formats.Teams, Cluster: { } cluster }
            || CaRotations.BeginIfExpiring(cluster, now, ids) is not { } next)
            return;
        try
        {
            var change = Change.Update(next with { Meta = next.Meta.Touched(now) });
            if ((await proposer.ProposeAsync(Transaction.Of(change), ct)).Accepted)
                LogBegun(logger, CaRotations.RenewalPeriod.Days);
        }
        catch (ProposalException e)
        {
            LogNotBegun(logger, e.Message);
        }
    }

    [LoggerMessage(LogLevel.Warning, "the cluster's CA expires within {Days} days: rotating to a generated CA. The "
        + "join tokens will change. Take a new backup afterwards")]
    private static partial void LogBegun(ILogger logger, int days);

    [LoggerMessage(LogLevel.Warning, "cannot start the rotation of the expiring CA, retrying: {Error}")]
    private static partial void LogNotBegun(ILogger logger, string error);
}
