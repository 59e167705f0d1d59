using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Clustering;

/// <summary>Starts a CA rotation before the cluster's CA expires. Runs on the leader.</summary>
internal sealed partial class CaExpiryLoop(
    StateStore store, IProposer proposer, TimeProvider time, IdSource ids, ILogger logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(10);

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("rotation of the expiring CA", store, time, logger).RunAsync(CheckAsync, ct);

    /// <summary>A node that cannot rotate does not block the start: the rotation waits for it and reports it.</summary>
    public async Task<Requeue> CheckAsync(CancellationToken ct)
    {
        var now = time.GetUtcNow();
        if (store.Current.Cluster is not { } cluster
            || CaRotations.BeginIfExpiring(cluster, now, ids) is not { } next)
            return new(Period);
        var change = Change.Update(next with { Meta = next.Meta.Touched(now) });
        if (!(await proposer.ProposeAsync(Transaction.Of(change), ct)).Accepted)
            return Requeue.Retry;
        LogStarted(logger, CaRotations.RenewalPeriod.Days);
        return new(Period);
    }

    [LoggerMessage(LogLevel.Warning, "the cluster's CA expires within {Days} days: rotating to a generated CA. The "
        + "join tokens will change. Take a new backup afterwards")]
    private static partial void LogStarted(ILogger logger, int days);
}
