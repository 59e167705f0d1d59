using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>The state shared by the parts of a <see cref="RaftCore"/>, and its transitions.</summary>
internal sealed class RaftState
{
    /// <summary>The last committed index that was delivered to the state machine.</summary>
    private ulong _delivered;

    public RaftState(RaftOptions options, RecoveredState start)
    {
        options.Validate();
        Options = options;
        Log = new RaftLog(start.Snapshot, start.Entries);
        Disk = new FlushPlanner(Log, start.HardState);
        Snapshot = start.Snapshot;
        Commit = Applied = _delivered = start.Snapshot.Index;
        Members = new MembershipHistory(start.Snapshot.Index, start.Membership);
        foreach (var entry in start.Entries)
        {
            if (entry.Kind == EntryKind.Membership && entry.Index > start.Snapshot.Index)
                Members.Append(entry.Index, MembershipCodec.Decode(entry.Payload.Span));
        }
        Timer = new ElectionTimer(options);
        Ballot = new Ballot(Self);
        ForwardedReads = new FollowerReads(this);
    }

    public RaftOptions Options { get; }
    public RaftLog Log { get; }
    public FlushPlanner Disk { get; }
    public MembershipHistory Members { get; }
    public ElectionTimer Timer { get; }
    public Outbox Outbox { get; } = new();

    public FollowerReads ForwardedReads { get; }

    public RaftRole Role { get; private set; }
    public MemberId Leader { get; private set; }

    public Ballot Ballot { get; private set; }

    /// <summary>Leader-only state; null in other roles.</summary>
    public LeaderState? Leading { get; private set; }

    public StepDownCause LastStepDown { get; private set; }

    /// <summary>The members that store no entries, as the latest leader has found. No quorum depends on it.</summary>
    public ImmutableArray<MemberId> Stalled { get; set; } = [];

    public ulong Commit { get; private set; }
    public ulong Applied { get; private set; }

    /// <summary>The newest snapshot on the disk.</summary>
    public LogPosition Snapshot { get; private set; }

    /// <summary>That snapshot cannot be read, and another is being taken.</summary>
    public bool IsSnapshotLost { get; private set; }

    /// <summary>Set if this member lost entries that it had acknowledged. It then stops participating.</summary>
    public string? LostData { get; private set; }

    public MemberId Self => Options.Self;
    public ulong Term => Disk.Current.Term;
    public bool IsVoter => Members.Effective.IsVoter(Self);

    /// <summary>A write has been in flight for a whole election timeout.</summary>
    public bool DiskIsStalled => Disk.IsStalled(Options.ElectionTicks);

    /// <summary>Becomes a follower in a higher term whose leader is not known yet.</summary>
    public void EnterTerm(ulong term) => StartTerm(term, MemberId.None, RaftRole.Follower);

    public void BecomeCandidate()
    {
        StartTerm(Term + 1, Self, RaftRole.Candidate);
        Timer.Restart();
    }

    public void BecomePreCandidate()
    {
        SetLeader(MemberId.None);
        SetRole(RaftRole.PreCandidate);
        Timer.Restart();
    }

    public void BecomeLeader()
    {
        Invariant.Require(
            Role == RaftRole.Candidate && Disk.IsTermDurable, "only votes that are durable make a leader");
        SetRole(RaftRole.Leader);
        SetLeader(Self);
        Leading = new LeaderState(this);
        Leading.Begin();
    }

    /// <summary>Called on each message from this term's leader.</summary>
    public void BecomeFollower(MemberId leader)
    {
        if (Leader == leader)
            Timer.RecordDelay();
        SetRole(RaftRole.Follower);
        SetLeader(leader);
        Timer.Restart();
    }

    /// <summary>Becomes a follower in the same term.</summary>
    public void StepDown(StepDownCause cause)
    {
        SetRole(RaftRole.Follower);
        SetLeader(MemberId.None);
        EndLeadership(cause);
    }

    /// <summary>Called on an election timeout when this member cannot campaign.</summary>
    public void ForgetLeader() => SetLeader(MemberId.None);

    public void VoteFor(MemberId candidate)
    {
        Disk.Current = Disk.Current with { Vote = candidate };
        if (!Disk.IsTermDurable)
            Outbox.Hold();
        Timer.Restart();
    }

    public void CommitTo(ulong index)
    {
        Invariant.Require(index <= Log.Last.Index, "the commit index never exceeds the last log index");
        if (index <= Commit)
            return;
        Commit = index;
        Members.CommitTo(index);
    }

    /// <summary>The next entries that are committed and durable here, each once.</summary>
    public ImmutableArray<LogEntry> TakeCommitted()
    {
        var ready = Math.Min(Commit, Log.Durable);
        if (_delivered >= ready || Disk.IsInstalling)
            return [];
        var entries = Log.Slice(_delivered + 1, ready, Options.MaxAppendBytes, Options.MaxAppendEntries);
        _delivered = entries[^1].Index;
        return entries;
    }

    /// <summary>The entries of one append.</summary>
    public ImmutableArray<LogEntry> NextBatch(ulong from) =>
        Log.Slice(from, Log.Last.Index, Options.MaxAppendBytes, Options.MaxAppendEntries);

    public bool IsAllApplied => Applied == _delivered;

    public void SetApplied(ulong index)
    {
        Invariant.Require(index <= _delivered, "only entries delivered to the state machine are applied");
        Applied = Math.Max(Applied, index);
    }

    /// <summary>A snapshot from the leader has replaced the state and the log.</summary>
    public void Install(Message.SnapshotChunk last)
    {
        (Snapshot, IsSnapshotLost) = (last.Position, false);
        Commit = Applied = _delivered = last.Position.Index;
        Members.Reset(last.Position.Index, last.Membership);
    }

    /// <param name="keepFrom">the first index to keep in memory</param>
    public void SnapshotTaken(LogPosition position, ulong keepFrom)
    {
        if (position.Index < Snapshot.Index || (position.Index == Snapshot.Index && !IsSnapshotLost))
            return;
        Invariant.Require(position.Index <= Applied, "a snapshot's index never exceeds the last applied index");
        (Snapshot, IsSnapshotLost) = (position, false);
        var from = Math.Min(keepFrom, position.Index + 1);
        Log.DropBelow(Leading?.KeepFrom(from) ?? from);
    }

    public void OnSnapshotLost()
    {
        IsSnapshotLost = true;
        Outbox.RequestSnapshot();
    }

    public void OnDataLoss(string description)
    {
        LostData = description;
        StepDown(StepDownCause.LostData);
    }

    private void StartTerm(ulong term, MemberId vote, RaftRole role)
    {
        Invariant.Require(term > Term, "terms only grow");
        Disk.Current = new HardState(term, vote);
        Outbox.StartTerm();
        SetRole(role);
        SetLeader(MemberId.None);
        EndLeadership(StepDownCause.HigherTerm);
    }

    private void SetRole(RaftRole role)
    {
        if (role == RaftRole.Follower && Role == role)
            return;
        Role = role;
        Ballot.Answer();
        Ballot = new Ballot(Self);
    }

    private void EndLeadership(StepDownCause cause)
    {
        if (Leading is not { } leader)
            return;
        Leading = null;
        LastStepDown = cause;
        leader.End();
        Timer.Restart();
    }

    private void SetLeader(MemberId leader)
    {
        if (Leader == leader)
            return;
        Leader = leader;
        ForwardedReads.RejectAll();
    }
}
