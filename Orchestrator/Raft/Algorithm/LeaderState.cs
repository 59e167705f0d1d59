using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>The leader's state for one term: accepts proposals, commits and serves reads.</summary>
internal sealed class LeaderState
{
    private readonly RaftState _state;
    private readonly ProgressTable _table;
    private readonly Replication _replication;
    private readonly ReadRounds _reads;
    private readonly LeaderTransfer _transfer;
    private readonly PendingRemovals _removals;

    private ulong _termNoOpIndex;

    private long _uncommittedBytes;

    /// <summary>The highest index that the library has committed.</summary>
    private ulong _libraryCommit;

    private int _ticksSinceHeartbeat;
    private bool _hasReplacedSnapshot;

    /// <summary>Ticks for which this leader's current disk write has lagged behind the commit index.</summary>
    private int _diskLagTicks;

    /// <summary>Ticks for which the next commit has depended on the library alone.</summary>
    private int _libraryWaitTicks;

    public LeaderState(RaftState state)
    {
        _state = state;
        _table = new ProgressTable(state);
        _replication = new Replication(state, _table);
        _reads = new ReadRounds(state);
        _transfer = new LeaderTransfer(state);
        _removals = new PendingRemovals(state, _table);
    }

    public IReadOnlyList<ReplicationProgress> Members => _table.Members;

    public Replication Replication => _replication;

    /// <summary>Whether the library has yet to commit entries that a quorum has made durable.</summary>
    public bool AwaitsCommit => IsNewAndOfThisTerm(DurableOnQuorum);

    private ulong DurableOnQuorum => _table.QuorumValue(_state.Log.Durable, static progress => progress.Match);

    /// <summary>The latest round number. Followers echo it, which proves contact after the round began. A round
    /// begins to confirm reads (ReadIndex), or to confirm that a removed member has seen its removal commit.</summary>
    private ulong Round => _replication.ReadRound;

    /// <summary>The lowest index that can be committed next.</summary>
    private ulong NextCommit => Math.Max(_state.Commit + 1, _termNoOpIndex);

    private bool HasCommittedInTerm => _state.Commit >= _termNoOpIndex;

    private int ElectionTicks => _state.Options.ElectionTicks;

    /// <summary>Appends the term's no-op entry. Entries of earlier terms are committed only through it.</summary>
    public void Begin()
    {
        _table.Update();
        _uncommittedBytes = _state.Log.SizeBetween(_state.Commit, _state.Log.Last.Index);
        Append(EntryKind.Empty, default);
        _termNoOpIndex = _state.Log.Last.Index;
    }

    public void End()
    {
        _reads.RejectAll();
        foreach (var progress in _table.Members)
            progress.InFlight?.TryAnswer(Replication.Unreachable);
    }

    public ReplicationProgress? Find(MemberId id) => _table.Find(id);

    public void OnLibraryCommit(ulong index)
    {
        _libraryCommit = Math.Max(_libraryCommit, index);
        Commit();
    }

    public void Tick(Predicate<MemberId> isHostUp)
    {
        var heartbeat = ++_ticksSinceHeartbeat >= _state.Options.HeartbeatTicks;
        if (heartbeat)
            _ticksSinceHeartbeat = 0;
        _replication.Tick(heartbeat, isHostUp);
        _table.Tick();
        _transfer.Tick();
        _removals.Tick();
        // The disk lags only if followers have written first. If all disks are slow, another leader would be no faster.
        if (_state.Commit > _state.Log.Durable)
            _diskLagTicks++;
        _libraryWaitTicks = CouldCommit() ? _libraryWaitTicks + 1 : 0;
        // The library checks the quorum, but counts a leader that is removing itself as a voter.
        if (!_state.IsVoter && _table.QuorumValue(0, static peer => peer.IsSilent ? 0UL : 1) == 0)
            _state.StepDown(StepDownCause.NoQuorum);
        else if (_diskLagTicks >= ElectionTicks + _state.Options.GraceTicks)
            TransferAndStepDown(StepDownCause.SlowDisk);
        else if (_libraryWaitTicks >= _state.Options.CommitTimeoutTicks)
            TransferAndStepDown(StepDownCause.StalledCommit);
    }

    /// <summary>Sends everything that has accumulated since the previous call.</summary>
    public void Send()
    {
        if (_reads.IsRoundDue && HasCommittedInTerm)
            _reads.BeginRound(++_replication.ReadRound);
        _replication.SendAll();
        ConfirmReads();
    }

    public ProposeResult Propose(ReadOnlyMemory<byte> command)
    {
        if (_transfer.IsInProgress)
            return ProposeResult.Transferring;
        if (command.Length > _state.Options.MaxEntryBytes)
            return ProposeResult.TooLarge;
        var size = RaftLog.SizeOf(command.Length);
        if (_uncommittedBytes > 0 && _uncommittedBytes + size > _state.Options.MaxUncommittedBytes)
            return ProposeResult.Overloaded;
        Append(EntryKind.Command, command);
        return ProposeResult.Accepted;
    }

    /// <summary>Records that a caller on that member is waiting for the latest entry to commit.</summary>
    public void MarkAwaited(MemberId member) => _table.Find(member)?.AwaitedIndex = _state.Log.Last.Index;

    public ProposeResult ChangeMembership(Membership next)
    {
        if (_transfer.IsInProgress)
            return ProposeResult.Transferring;
        if (_state.Members.HasUncommitted || !HasCommittedInTerm)
            return ProposeResult.ChangeInProgress;
        if (!next.IsOneStepFrom(_state.Members.Effective) || !PromotesOnlyCaughtUp(next))
            return ProposeResult.NotAllowed;
        Append(EntryKind.Membership, MembershipCodec.Encode(next));
        _state.Members.Append(_state.Log.Last.Index, next);
        _table.Update();
        _removals.Begin();
        return ProposeResult.Accepted;
    }

    /// <param name="to">none selects the most up-to-date voter</param>
    public ProposeResult Transfer(MemberId to)
    {
        if (_transfer.IsInProgress)
            return ProposeResult.Transferring;
        if (to == _state.Self)
            return ProposeResult.Accepted;
        var progress = to.IsNone ? _table.BestVoter(ElectionTicks) : _table.FindVoter(to);
        if (progress is null || _table.IsStalled(progress))
            return ProposeResult.NotAllowed;
        _transfer.Begin(progress);
        return ProposeResult.Accepted;
    }

    public void Read(MemberId from, ulong requestId) => _reads.Add(from, requestId);

    public void OnAppendReply(Message.AppendReply reply)
    {
        if (_table.Find(reply.From) is not { } progress)
            return;
        progress.OnReply(Math.Min(reply.ReadRound, Round));
        var wasBehind = progress.Match < NextCommit;
        var hasAdvanced = _replication.OnReply(progress, reply);
        if (hasAdvanced && wasBehind && _table.FindVoter(reply.From) is not null)
            _libraryWaitTicks = 0; // the library is bringing a voter up to date
        _transfer.Advance();
        _removals.OnReply(progress);
        ConfirmReads();
        if (hasAdvanced)
            Commit();
    }

    public void OnSnapshotReply(Message.SnapshotReply reply)
    {
        if (_table.Find(reply.From) is not { } progress)
            return;
        progress.OnReply(0);
        _replication.OnReply(progress, reply);
    }

    public void OnDurable()
    {
        _diskLagTicks = 0;
        Commit();
    }

    /// <summary>The first entry to keep when compacting up to <paramref name="index"/>. Also keeps the entries that a
    /// member needs while it receives a snapshot or catches up, if they are few.</summary>
    public ulong KeepFrom(ulong index)
    {
        var needed = _replication.Snapshots.KeepFrom(index);
        var isCheap = needed >= index
            || _state.Log.SizeBetween(needed - 1, index - 1) <= _state.Options.MaxUncommittedBytes;
        return isCheap ? needed : index;
    }

    public void SendChunk(SnapshotRead read, ReadOnlyMemory<byte> bytes, long total, Membership membership) =>
        _replication.Snapshots.Send(read, bytes, total, membership);

    /// <summary>Replaces an unreadable snapshot by a new one of the applied state. If that is unreadable too, the
    /// leader steps down: another one may be able to bring the member up to date.</summary>
    public void OnUnreadable(SnapshotRead read)
    {
        if (_replication.Snapshots.TryRestart(read) || _state.IsSnapshotLost)
            return;
        if (_hasReplacedSnapshot)
            TransferAndStepDown(StepDownCause.UnreadableSnapshot);
        else
            _state.OnSnapshotLost();
        _hasReplacedSnapshot = true;
    }

    private void Append(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        _state.Log.Append(new LogEntry(_state.Log.Last.Index + 1, _state.Term, kind, payload));
        _uncommittedBytes += RaftLog.SizeOf(payload.Length);
        _replication.IsRoundDue = true;
    }

    /// <summary>Only entries of the current term are committed by counting replicas: an older entry on a quorum can
    /// still be overwritten until an entry of this term is committed after it.</summary>
    private bool IsNewAndOfThisTerm(ulong index) => index > _state.Commit && _state.Log.TermAt(index) == _state.Term;

    /// <summary>The library's index is capped. It is the median of the members that have replied, which in a group of
    /// five can be an index that only two have. It also counts the leader before its write is durable, and a peer as
    /// soon as the entries are in its pipeline.</summary>
    private void Commit()
    {
        var quorumIndex = Math.Min(_libraryCommit, DurableOnQuorum);
        if (!IsNewAndOfThisTerm(quorumIndex))
            return;
        _uncommittedBytes -= _state.Log.SizeBetween(_state.Commit, quorumIndex);
        Invariant.Require(_uncommittedBytes >= 0, "what is committed was counted when it came"); // counted by Append
        _state.CommitTo(quorumIndex);
        _libraryWaitTicks = 0;
        // A removed member that echoes a later round has learned that its removal is committed.
        if (_removals.IsAnyCommittedBy(quorumIndex))
            _removals.OnCommitted(++_replication.ReadRound);
        if (!_state.Members.HasUncommitted && !_state.IsVoter)
            TransferAndStepDown(StepDownCause.NoLongerVoter);
    }

    /// <summary>Each member of a quorum has stored the next entry to commit, or is waiting to be sent it.</summary>
    private bool CouldCommit() => NextCommit <= _state.Log.Last.Index && _table.QuorumValue(
        _state.Log.Durable >= NextCommit ? 1UL : 0,
        peer => peer.Match >= NextCommit || (peer.InFlight is null && _replication.NeedsRound(peer)) ? 1UL : 0) == 1;

    /// <summary>Sends the final commit index, transfers leadership to the best voter, and steps down.</summary>
    private void TransferAndStepDown(StepDownCause cause)
    {
        Send();
        if (_table.BestVoter(ElectionTicks) is { } successor)
            _state.Outbox.Send(new Message.TimeoutNow(_state.Self, successor.Id, _state.Term));
        _state.StepDown(cause);
    }

    private void ConfirmReads()
    {
        if (_reads.IsConfirming)
            _reads.Confirm(_table.QuorumValue(Round, static progress => progress.AckedRound));
    }

    /// <summary>A lagging voter would delay commits, so a learner may be at most one append batch behind.</summary>
    private bool PromotesOnlyCaughtUp(Membership next) => next.Members
        .Where(member => member.IsVoter && !_state.Members.Effective.IsVoter(member.Id))
        .All(member => IsCaughtUp(member.Id));

    private bool IsCaughtUp(MemberId id)
    {
        if (_table.Find(id) is not { NeedsSnapshot: false, Match: > 0 } progress
            || progress.TicksSinceReply >= ElectionTicks || _table.IsStalled(progress))
            return false;
        var last = _state.Log.Last.Index;
        return progress.Match >= _state.Log.Base.Index
            && last - progress.Match <= (ulong)_state.Options.MaxAppendEntries
            && _state.Log.SizeBetween(progress.Match, last) <= _state.Options.MaxAppendBytes;
    }
}
