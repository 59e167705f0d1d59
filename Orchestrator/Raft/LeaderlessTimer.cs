namespace Orchestrator.Raft;

/// <summary>Tracks the time without a leader, to decide when requests should fail. For the node's loop only.</summary>
internal sealed class LeaderlessTimer(NodeLoopContext context)
{
    private const int MaxFailedElections = 3;

    private readonly RaftNodeOptions _options = context.Options;
    private long _since;

    /// <param name="now">in ticks</param>
    public void ResetIfLeaderKnown(long now)
    {
        if (!context.Core.Leader.IsNone)
            _since = now;
    }

    /// <summary>Why new requests should fail at once; null while there is a leader or one is expected soon.</summary>
    public string? FailFastReason(long now)
    {
        var leaderless = now - _since;
        if (leaderless <= _options.ElectionTicks)
            return null;
        var margin = Margin();
        return leaderless > _options.MaxElectionTicks || margin < 0 ? Describe(margin) : null;
    }

    /// <summary>Why pending requests should fail; null while they should keep waiting.</summary>
    public string? TimeoutReason(long now) =>
        now - _since > MaxFailedElections * _options.MaxElectionTicks ? Describe(Margin()) : null;

    private int Margin() => QuorumMargin.Of(context.Core.Membership, member => context.IsReachable(member.Id));

    private static string Describe(int margin) => margin < 0
        ? $"the managers have no leader: for a quorum, {-margin} more must be running and reachable from this manager"
        : "the managers have no leader and cannot elect one: check their logs and the network between them";
}
