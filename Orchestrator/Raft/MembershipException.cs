namespace Orchestrator.Raft;

/// <summary>A membership change failed, or its outcome is unknown. The message includes a remedy.</summary>
public sealed class MembershipException(MembershipFailure failure, string message) : Exception(message)
{
    public MembershipFailure Failure { get; } = failure;
}

public enum MembershipFailure
{
    NotLeader,

    /// <summary>The remaining reachable voters would not form a quorum.</summary>
    NoQuorumLeft,

    NotCaughtUp,

    ChangeInProgress,

    /// <summary>No such member, or not a change that is allowed.</summary>
    NotAllowed,

    LeadershipLost,

    TimedOut,
}
