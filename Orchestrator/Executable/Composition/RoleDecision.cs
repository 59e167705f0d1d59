namespace Orchestrator.Executable.Composition;

internal enum RoleStep
{
    None,
    BecomeManager,
    StopManaging,

    /// <summary>Discard the log, and then become a new member.</summary>
    ReplaceMember,
}

/// <summary>A host's part in the managers' group follows its certificate. Pure.</summary>
/// <param name="Certificate">the role that the cluster has confirmed</param>
/// <param name="Wanted">the role that the managers want this node to have, as last heard; null = unsaid</param>
/// <param name="Manages">the manager's side runs</param>
/// <param name="WasRemoved">its member was removed from the group, for ever</param>
internal readonly record struct RoleDecision(NodeRole Certificate, NodeRole? Wanted, bool Manages, bool WasRemoved)
{
    /// <summary>Its log lacks entries that it had acknowledged, as after a restore from a snapshot.</summary>
    public bool HasLostData { get; init; }

    public RoleStep Next()
    {
        if (Manages && (WasRemoved || Certificate == NodeRole.Worker))
            return RoleStep.StopManaging;
        if (Manages)
            return HasLostData ? RoleStep.ReplaceMember : RoleStep.None;
        // A node that is being demoted has a manager's certificate until it gets the next one.
        return Certificate == NodeRole.Manager && Wanted != NodeRole.Worker ? RoleStep.BecomeManager : RoleStep.None;
    }
}
