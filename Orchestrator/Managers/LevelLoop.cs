using Microsoft.Extensions.Logging;
using Orchestrator.Consensus;
using Orchestrator.Consensus.Core;
using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Managers;

/// <summary>
/// Raises the cluster's level when the last manager was upgraded. For one time of office.
/// </summary>
/// <param name="node">leads for as long as the loop runs</param>
/// <param name="proposer">fenced by that leadership; lets every format pass</param>
/// <param name="rise">what takes this state to that level</param>
internal sealed partial class LevelLoop(
    RaftNode node, StateStore store, IProposer proposer, Func<StateSnapshot, int, Transaction> rise, ILogger logger)
{
    /// <summary>Looks this often: connections change without a sign.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    private static readonly Backoff Retry = new(Period, TimeSpan.FromSeconds(10));

    public Chance Chance { private get; init; } = new();

    /// <summary>Ends only when cancelled: with the leadership.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        for (var failures = 0; store.Current.Level < node.Status.Format;)
        {
            failures = await TryRiseAsync(ct) ? 0 : failures + 1;
            var pause = failures == 0 ? Period : Retry.Delay(failures, Chance.Next());
            await Task.Delay(pause, node.Time, ct);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, node.Time, ct); // this version knows nothing higher
    }

    /// <returns>false: it was to rise, and has not</returns>
    private async Task<bool> TryRiseAsync(CancellationToken ct)
    {
        var state = store.Current;
        if (LevelDecision.Next(node.Status, state) is not { } level)
            return true;
        try
        {
            var applied = await proposer.ProposeAsync(rise(state, level), ct);
            if (applied.Accepted)
                LogRisen(level);
            return applied.Accepted;
        }
        catch (ProposalException e)
        {
            LogNotRisen(level, e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Information,
        "All managers support level {Level}: the cluster now uses that level, and older versions of "
        + "swarmnet can no longer be managers")]
    private partial void LogRisen(int level);

    [LoggerMessage(LogLevel.Warning, "The cluster level could not be raised to {Level}, retrying: {Why}")]
    private partial void LogNotRisen(int level, string why);
}

/// <summary>
/// How high the cluster's level may be, see <see cref="StateSnapshot.Level"/>: what every manager reads. One that is
/// away may be of any version, so nothing rises without it.
/// </summary>
internal static class LevelDecision
{
    /// <param name="status">as the leader sees the managers</param>
    /// <returns>null: it stays as it is</returns>
    public static int? Next(MemberStatus status, StateSnapshot state)
    {
        // Until then its first transaction is on its way: that was made for this very state.
        var isMade = status.Membership.Find(status.Self) is { } self && state.Node(new NodeId(self.Node)) is not null;
        var known = status.Membership.Members.Where(member => member.Id != status.Self)
            .Select(member => FormatOf(member, status)).Append(status.Format).Min();
        return isMade && known > state.Level ? known : null;
    }

    private static int FormatOf(Member member, MemberStatus status) =>
        status.Peers.FirstOrDefault(peer => peer.Member.Id == member.Id && peer.IsReachable)?.Format ?? 0;
}
