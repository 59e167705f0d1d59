using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>One member's view of its Raft group. Indexes and progress are at most a few ticks old.</summary>
public sealed record MemberStatus
{
    public required MemberId Self { get; init; }

    public RaftRole Role { get; init; }

    public ulong Term { get; init; }

    public MemberId Leader { get; init; }

    public ulong CommitIndex { get; init; }

    public ulong AppliedIndex { get; init; }

    public ulong LastIndex { get; init; }

    public bool IsWriting { get; init; }

    /// <inheritdoc cref="RaftCore.IsStalled"/>
    public bool IsStalled { get; init; }

    /// <summary>The effective membership, which may be uncommitted.</summary>
    public required Membership Membership { get; init; }

    /// <summary>The latest membership that this member knows to be committed.</summary>
    public Membership Committed { get; init; } = new() { Incarnation = 0 };

    /// <summary>The members whose removal is committed, and therefore permanent.</summary>
    public ImmutableArray<MemberId> Removed => Committed.Removed;

    /// <summary>This member has learned of its removal. Its host can rejoin as a new member.</summary>
    public bool IsRemoved => Removed.Contains(Self);

    /// <summary>The latest command format that this member can read.</summary>
    public int Format { get; init; }

    /// <summary>Sorted by ID.</summary>
    public ImmutableArray<PeerStatus> Peers { get; init; } = [];

    /// <summary>Empty unless this member lost acknowledged data. It must then be removed and join again.</summary>
    public string LostData { get; init; } = "";

    /// <summary>Why this member counts as unreachable; otherwise empty.</summary>
    public string Problem => LostData.Length == 0 && IsStalled ? "the manager's disk does not finish writes" : LostData;

    /// <summary>Null if there is no leader, or the leader is not in the known membership.</summary>
    public Member? LeaderMember => Membership.Find(Leader);

    public bool IsSameGroupAs(MemberStatus other) => Role == other.Role && Term == other.Term && Leader == other.Leader
        && ReferenceEquals(Membership, other.Membership) && IsRemoved == other.IsRemoved;
}

/// <param name="Match">the peer's last durable index; 0 unless this member is the leader</param>
/// <param name="IsReachable">connected and not stalled; on the leader, the peer also responded within the election
/// timeout</param>
/// <param name="Problem">why the peer is unreachable; otherwise empty</param>
public sealed record PeerStatus(Member Member, ulong Match, bool IsReachable, string Problem)
{
    /// <summary>The peer counts as unreachable only because it stores no entries.</summary>
    public bool IsStalled { get; init; }

    /// <inheritdoc cref="Transport.PeerLink.Format"/>
    public int Format { get; init; }
}
