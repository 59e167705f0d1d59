using Microsoft.Extensions.Logging;
using Orchestrator.Primitives;
using Orchestrator.Security;
using Orchestrator.Store;

namespace Orchestrator.Managers;

/// <summary>Moves a CA rotation through its phases while this manager leads. All progress is in the store.</summary>
internal sealed partial class CaRotationLoop(StateStore store, IProposer proposer, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await foreach (var _ in store.WatchAsync(0, ct))
            while (!await TryAdvanceAsync(ct))
                await Task.Delay(RetryDelay, time, ct);
    }

    private async Task<bool> TryAdvanceAsync(CancellationToken ct)
    {
        var state = store.Current;
        if (state.Cluster is not { Rotation: not null } cluster
            || CaRotations.Advance(cluster, state.Nodes.Values) is not { } next)
            return true;
        try
        {
            var change = Change.Update(next with { Meta = next.Meta.Touched(time.GetUtcNow()) });
            if (!(await proposer.ProposeAsync(Transaction.Of(change), ct)).Accepted)
                return false;
        }
        catch (ProposalException)
        {
            return false;
        }
        if (next.Rotation is null)
            LogComplete(logger);
        else
            LogIssuing(logger);
        return true;
    }

    [LoggerMessage(LogLevel.Information, "CA rotation: the nodes trust the new CA, which now issues certificates")]
    private static partial void LogIssuing(ILogger logger);

    [LoggerMessage(LogLevel.Information, "CA rotation is complete: the old CA and join tokens are no longer valid")]
    private static partial void LogComplete(ILogger logger);
}
