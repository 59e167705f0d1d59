namespace Orchestrator.Raft.Algorithm;

/// <summary>A Raft message. Any message may be lost, delayed, duplicated or reordered.</summary>
/// <param name="Term">the sender's term; for a pre-vote and a granted pre-vote reply, the proposed term</param>
public closed record Message(MemberId From, MemberId To, ulong Term)
{
    /// <summary>Allowed from a removed member: acknowledging its removal, or transferring leadership.</summary>
    public bool IsAllowedAfterRemoval() => this is AppendReply or TimeoutNow;

    /// <summary>Checks whether the receiver would grant a vote. The reply is not binding.</summary>
    internal sealed record PreVote(MemberId From, MemberId To, ulong Term, LogPosition Last) : Message(From, To, Term);

    internal sealed record PreVoteReply(MemberId From, MemberId To, ulong Term, bool Granted) : Message(From, To, Term);

    /// <param name="IsTransfer">part of a leadership transfer, so an active leader is no reason to reject it</param>
    internal sealed record Vote(MemberId From, MemberId To, ulong Term, LogPosition Last, bool IsTransfer)
        : Message(From, To, Term);

    internal sealed record VoteReply(MemberId From, MemberId To, ulong Term, bool Granted) : Message(From, To, Term);

    /// <summary>AppendEntries. Without entries, it is a heartbeat or a commit index update.</summary>
    /// <param name="Previous">the position just before the entries</param>
    /// <param name="Commit">the leader's commit index; the receiver caps it at its last matching entry</param>
    /// <param name="ReadRound">echoed in the reply; never decreases within a term</param>
    internal sealed record Append(
        MemberId From, MemberId To, ulong Term, LogPosition Previous, ImmutableArray<LogEntry> Entries, ulong Commit,
        ulong ReadRound) : Message(From, To, Term)
    {
        /// <summary>The index that the receiver acknowledged as durable in this term. If its log is shorter, it has
        /// lost data.</summary>
        public ulong Acknowledged { get; init; }

        /// <inheritdoc cref="RaftState.Stalled"/>
        public ImmutableArray<MemberId> Stalled { get; init; } = [];
    }

    /// <param name="Accepted">false: <see cref="Append.Previous"/> is not in the log</param>
    /// <param name="Match">if accepted, the last durable position that matches the leader's log; if rejected, a hint
    /// where to retry, found by skipping whole terms</param>
    internal sealed record AppendReply(
        MemberId From, MemberId To, ulong Term, bool Accepted, LogPosition Match, ulong ReadRound)
        : Message(From, To, Term)
    {
        /// <summary>The rejected index, which lets the leader detect a stale rejection.</summary>
        public ulong Rejected { get; init; }
    }

    /// <summary>InstallSnapshot: one chunk, for a member whose next entry has been compacted.</summary>
    /// <param name="Offset">the chunk's offset in bytes</param>
    /// <param name="Total">bytes of the whole snapshot</param>
    internal sealed record SnapshotChunk(
        MemberId From, MemberId To, ulong Term, LogPosition Position, long Offset, long Total,
        ReadOnlyMemory<byte> Bytes) : Message(From, To, Term)
    {
        public required Membership Membership { get; init; }

        public bool IsLast => Offset + Bytes.Length == Total;
    }

    /// <param name="Next">the number of durable snapshot bytes, which is the offset to send next</param>
    /// <param name="Installed">the snapshot is installed, and replication continues after it</param>
    internal sealed record SnapshotReply(
        MemberId From, MemberId To, ulong Term, LogPosition Position, long Next, bool Installed)
        : Message(From, To, Term);

    /// <summary>Transfers leadership to the receiver, whose log is up to date.</summary>
    internal sealed record TimeoutNow(MemberId From, MemberId To, ulong Term) : Message(From, To, Term);

    /// <summary>A proposal that a follower forwards to the leader. Its outcome appears in the log.</summary>
    internal sealed record Forward(MemberId From, MemberId To, ulong Term, ReadOnlyMemory<byte> Command)
        : Message(From, To, Term)
    {
        public ulong RequestId { get; init; }
    }

    /// <summary>The command was rejected and is not in the log.</summary>
    internal sealed record ForwardRejected(
        MemberId From, MemberId To, ulong Term, ulong RequestId, ProposeResult Reason) : Message(From, To, Term);

    /// <summary>A follower requests the commit index, confirmed by a quorum.</summary>
    /// <param name="RequestId">a request ID that the reply echoes; never reused</param>
    internal sealed record ReadIndex(MemberId From, MemberId To, ulong Term, ulong RequestId) : Message(From, To, Term);

    /// <param name="Index">0 if rejected: the receiver of the request is not, or no longer, the leader</param>
    internal sealed record ReadIndexReply(MemberId From, MemberId To, ulong Term, ulong RequestId, ulong Index)
        : Message(From, To, Term);
}

/// <summary>The result of a proposal. The numbers are sent to peers and must never change.</summary>
internal enum ProposeResult
{
    /// <summary>Appended to the leader's log. It takes effect only once committed.</summary>
    Accepted = 0,

    NoLeader = 1,

    TooLarge = 2,

    Overloaded = 3,

    Transferring = 4,

    /// <summary>Membership only: another change is pending, or no entry of the leader's term is committed.</summary>
    ChangeInProgress = 5,

    /// <summary>Membership only: not a single-server change, or it names a removed member.</summary>
    NotAllowed = 6,
}
