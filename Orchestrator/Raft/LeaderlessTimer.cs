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
        var tolerance = Tolerance();
        return leaderless > _options.MaxElectionTicks || tolerance < 0 ? Describe(tolerance) : null;
    }

    /// <summary>Why pending requests should fail; null while they should keep waiting.</summary>
    public string? TimeoutReason(long now) =>
        now - _since > MaxFailedElections * _options.MaxElectionTicks ? Describe(Tolerance()) : null;

    private int Tolerance() => FaultTolerance.Of(context.Core.Membership, member => context.IsResponding(member.Id));

    private static string Describe(int tolerance) => tolerance < 0
        ? $"the managers have no leader: for a quorum, {-tolerance} more must be running and reachable from "
            + "this manager"
        : "the managers have no leader and cannot elect one: check their logs and the network between them";
}
