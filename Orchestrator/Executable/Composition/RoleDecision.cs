namespace Orchestrator.Executable.Composition;

internal enum RoleStep
{
    None,
    BecomeManager,
    StopManaging,

    /// <summary>Discard the log, and then become a new member.</summary>
    ReplaceMember,
}

/// <summary>Decides how a host's Raft membership must change to match the role in its certificate. Pure.</summary>
/// <param name="Certificate">the role that the cluster has confirmed</param>
/// <param name="Desired">the desired role that the managers last sent; null if they have sent none</param>
/// <param name="RunsManager">a manager is running on this host</param>
/// <param name="WasRemoved">this member was permanently removed from the Raft group</param>
internal readonly record struct RoleDecision(NodeRole Certificate, NodeRole? Desired, bool RunsManager, bool WasRemoved)
{
    /// <summary>The Raft log lacks entries that it had acknowledged, as after a restore from a snapshot.</summary>
    public bool HasLostData { get; init; }

    public RoleStep Next()
    {
        if (RunsManager && (WasRemoved || Certificate == NodeRole.Worker))
            return RoleStep.StopManaging;
        if (RunsManager)
            return HasLostData ? RoleStep.ReplaceMember : RoleStep.None;
        // A node that is being demoted has a manager's certificate until it gets the next one.
        return Certificate == NodeRole.Manager && Desired != NodeRole.Worker ? RoleStep.BecomeManager : RoleStep.None;
    }
}
