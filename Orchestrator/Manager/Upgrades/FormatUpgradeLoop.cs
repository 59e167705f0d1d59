using Microsoft.Extensions.Logging;
using Orchestrator.Core.Upgrades;
using Orchestrator.Manager.Leader;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Upgrades;

/// <summary>Raises the cluster's log format once all managers are upgraded, and migrates the state.</summary>
/// <param name="node">is the leader while the loop runs, which is for one term</param>
/// <param name="proposer">valid only during that term; accepts every format</param>
/// <param name="migrate">creates the transaction that migrates a state to a format</param>
internal sealed partial class FormatUpgradeLoop(
    RaftNode node, StateStore store, IProposer proposer, Func<StateSnapshot, int, Transaction> migrate, ILogger logger)
{
    /// <summary>The polling interval: connection changes raise no event.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    public Task RunAsync(CancellationToken ct) =>
        new WatchLoop("log format", store, node.Time, logger).RunAsync(RaiseAsync, ct);

    private async Task<Requeue> RaiseAsync(CancellationToken ct)
    {
        var state = store.Current;
        if (state.Format >= node.Status.Format)
            return new(); // this version supports no higher format
        if (FormatUpgrade.Next(node.Status, state) is not { } format)
            return new(Period);
        if (!(await proposer.ProposeAsync(migrate(state, format), partFormat: state.Format, ct)).Accepted)
            return Requeue.Retry;
        LogRaised(format);
        return new(Period);
    }

    [LoggerMessage(LogLevel.Information,
        "All managers support log format {Format}: the cluster now uses it, and older versions of swarmnet can no "
        + "longer be managers")]
    private partial void LogRaised(int format);
}

/// <summary>Finds the highest format that all managers can read. An unreachable one may run any version.</summary>
internal static class FormatUpgrade
{
    /// <param name="status">the leader's view of the managers</param>
    /// <returns>null if the format stays the same</returns>
    public static int? Next(MemberStatus status, StateSnapshot state)
    {
        // Until the leader's node exists, the cluster's first transaction is pending, and it assumes the current state.
        var exists = status.Membership.Find(status.Self) is { } self && state.Node(new NodeId(self.Node)) is not null;
        var supported = status.Membership.Members.Where(member => member.Id != status.Self)
            .Select(member => FormatOf(member, status)).Append(status.Format).Min();
        return exists && supported > state.Format && supported >= UpgradeGate.OldestWritableFormat ? supported : null;
    }

    private static int FormatOf(Member member, MemberStatus status) =>
        status.Peers.FirstOrDefault(peer => peer.Member.Id == member.Id && peer.IsReachable)?.Format ?? 0;
}
