using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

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

    /// <summary>Ends only when cancelled: with the leadership.</summary>
    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("cluster level", store, node.Time, logger).RunAsync(RiseAsync, ct);

    private async Task<NextStep> RiseAsync(CancellationToken ct)
    {
        var state = store.Current;
        if (state.Level >= node.Status.Format)
            return new(); // this version supports no higher level
        if (LevelDecision.Next(node.Status, state) is not { } level)
            return new(Period);
        if (!(await proposer.ProposeAsync(rise(state, level), ct)).Accepted)
            return NextStep.Retry;
        LogRisen(level);
        return new(Period);
    }

    [LoggerMessage(LogLevel.Information,
        "All managers support level {Level}: the cluster now uses that level, and older versions of "
        + "swarmnet can no longer be managers")]
    private partial void LogRisen(int level);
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
