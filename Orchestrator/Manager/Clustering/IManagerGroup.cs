namespace Orchestrator.Manager.Clustering;

/// <summary>The managers' Raft group.</summary>
public interface IManagerGroup
{
    /// <summary>This host's current view. Never blocks, and needs no leader.</summary>
    GroupStatus Status { get; }

    /// <summary>Rotates this manager's log key. Completes once no data uses the old key, or when cancelled.</summary>
    /// <exception cref="ProposalException">the new key may be in use; the old one is still needed</exception>
    Task RotateKeyAsync(CancellationToken ct);

    /// <summary>If this manager is the leader, completes when another one is.</summary>
    /// <returns>why no other manager has taken over; null on success</returns>
    Task<string?> TransferLeadershipAsync(CancellationToken ct);
}

public sealed record GroupStatus
{
    /// <summary>Null while this host knows no leader.</summary>
    public NodeId? Leader { get; init; }

    public ImmutableArray<GroupMember> Members { get; init; } = [];

    /// <summary>How many more voters may fail; negative when quorum is already lost.</summary>
    public int FaultTolerance { get; init; }

    internal bool LacksQuorum => FaultTolerance < 0;

    internal int Voters => Members.Count(member => member.IsVoter);

    internal int ReachableVoters => Members.Count(member => member is { IsVoter: true, IsReachable: true });

    /// <summary>A manager that lost its data rejoins as a second member; the reachable one is returned.</summary>
    /// <returns>null if the node is not a manager</returns>
    internal GroupMember? MemberOf(NodeId node) =>
        Members.Where(member => member.Node == node).MaxBy(member => member.IsReachable);

    internal bool IsSameAs(GroupStatus other) => Leader == other.Leader && FaultTolerance == other.FaultTolerance
        && Members.AsSpan().SequenceEqual(other.Members.AsSpan());
}

/// <param name="Address">the advertised address, <c>ip:port</c></param>
/// <param name="IsVoter">false for a learner, which does not count toward quorum</param>
/// <param name="IsReachable">the member is reachable from this host, and stores entries</param>
/// <param name="Problem">why the member is unreachable; empty when nothing is wrong</param>
public sealed record GroupMember(NodeId Node, string Address, bool IsVoter, bool IsReachable, string Problem)
{
    /// <summary>The highest log format the member reads; 0 if unknown.</summary>
    public int Format { get; init; }
}
