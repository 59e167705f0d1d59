using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Clustering;

/// <summary>Moves a CA rotation through its phases while this manager leads. All progress is in the store.</summary>
internal sealed partial class CaRotationLoop(StateStore store, IProposer proposer, TimeProvider time, ILogger logger)
{
    private static readonly Requeue Idle = new(OnChange: new TableSet(Table.Clusters).IsAffectedBy);
    private static readonly Requeue Rotating = new(OnChange: new TableSet(Table.Clusters, Table.Nodes).IsAffectedBy);

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("CA rotation", store, time, logger).RunAsync(AdvanceAsync, ct);

    private async Task<Requeue> AdvanceAsync(CancellationToken ct)
    {
        var state = store.Current;
        if (state.Cluster is not { Rotation: not null } cluster)
            return Idle;
        if (CaRotations.Advance(cluster, state.Nodes.Values) is not { } next)
            return Rotating;
        var change = Change.Update(next with { Meta = next.Meta.Touched(time.GetUtcNow()) });
        if (!(await proposer.ProposeAsync(Transaction.Of(change), ct)).Accepted)
            return Requeue.Retry;
        if (next.Rotation is null)
            LogComplete(logger);
        else
            LogIssuing(logger);
        return Rotating;
    }

    [LoggerMessage(LogLevel.Information, "CA rotation: the nodes trust the new CA, which now issues certificates")]
    private static partial void LogIssuing(ILogger logger);

    [LoggerMessage(LogLevel.Information, "CA rotation is complete: the old CA and join tokens are no longer valid")]
    private static partial void LogComplete(ILogger logger);
}
