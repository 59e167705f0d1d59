using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>One Raft member's log, membership and peer protocol, as a deterministic state machine. Its state changes
/// only in these calls and in those of <see cref="Library"/>. <see cref="TakeReady"/> returns the I/O to perform.
/// </summary>
/// <remarks>It wins no election, accepts no entry and commits nothing without the consensus library.</remarks>
internal sealed class RaftCore
{
    /// <summary>The most that one message can raise the term, so that it cannot exhaust all terms. No real group is
    /// this far ahead; a member further behind catches up in steps.</summary>
    private const ulong MaxTermJump = uint.MaxValue;

    private readonly RaftState _state;
    private readonly Election _election;
    private readonly SenderCheck _senders;
    private readonly FollowerState _follower;
    private readonly SnapshotReceiver _snapshots;

    public RaftCore(RaftOptions options, RecoveredState start)
    {
        _state = new RaftState(options, start);
        _election = new Election(_state);
        _senders = new SenderCheck(_state, _election);
        _follower = new FollowerState(_state);
        _snapshots = new SnapshotReceiver(_state, start.Received);
        Library = new LibraryPort(_state, _election, _follower);
    }

    public LibraryPort Library { get; }

    public RaftRole Role => _state.Role;

    /// <summary>The known leader of this term; none after an election timeout.</summary>
    public MemberId Leader => _state.Leader;

    public ulong Term => _state.Term;
    public ulong CommitIndex => _state.Commit;
    public ulong AppliedIndex => _state.Applied;
    public LogPosition LastPosition => _state.Log.Last;
    public ulong DurableIndex => _state.Log.Durable;

    /// <summary>The latest membership in the log. It takes effect when appended.</summary>
    public Membership Membership => _state.Members.Effective;

    public Membership CommittedMembership => _state.Members.Committed;

    /// <summary>The membership to revert to if <see cref="Membership"/> is undone; the same if it cannot be.</summary>
    public Membership PreviousMembership => _state.Members.Previous;

    /// <summary>Set if this member lost entries that it had acknowledged. It then stops participating.</summary>
    public string? LostData => _state.LostData;

    /// <summary>The replication progress of the peers; empty unless this member is the leader.</summary>
    public ImmutableArray<MemberProgress> Progress => _state.Leading is not { } leader
        ? []
        :
        [
            .. leader.Members.Select(member => new MemberProgress(
                member.Id, member.Match, member.TicksSinceReply < _state.Options.ElectionTicks)),
        ];

    public StepDownCause LastStepDown => _state.LastStepDown;

    /// <inheritdoc cref="RaftState.DiskIsStalled"/>
    public bool DiskIsStalled => _state.DiskIsStalled;

    /// <summary>The member has stored nothing for <see cref="RaftOptions.StallTicks"/>, although it may answer
    /// heartbeats. This member knows that of its own disk, and of a peer only while there is a leader.</summary>
    public bool IsStalled(MemberId member) => member == _state.Self
        ? _state.Disk.IsStalled(_state.Options.StallTicks)
        : !_state.Leader.IsNone && _state.Stalled.Contains(member);

    public void Tick() => Tick(static _ => false);

    /// <param name="isHostUp">whether a peer's kernel still acknowledges packets. A silent peer is then only busy, and
    /// gets up to <see cref="RaftOptions.GraceTicks"/> more. This does not affect safety.</param>
    public void Tick(Predicate<MemberId> isHostUp)
    {
        if (_state.LostData is not null)
            return;
        _state.Disk.Tick();
        _state.ForwardedReads.Tick();
        if (_state.Leading is { } leader)
            leader.Tick(isHostUp);
        else
            _election.Tick(isHostUp);
    }

    /// <summary>Handles a message. Stale, duplicate or unexpected messages have no effect.</summary>
    /// <returns>a request for the library to decide before any other input, see <see cref="LibraryPort.Reply"/>
    /// </returns>
    public Message? Step(Message message)
    {
        if (_state.LostData is not null || !_senders.Accepts(message))
            return null;
        if (message.Term < _state.Term)
            RejectStaleTerm(message);
        else if (message.Term == _state.Term || KeepsTerm(message))
            return Dispatch(message);
        else if (message.Term - _state.Term > MaxTermJump)
            _state.EnterTerm(_state.Term + MaxTermJump);
        else if (!_election.Ignores(message))
        {
            _state.EnterTerm(message.Term);
            return Dispatch(message);
        }
        return null;
    }

    /// <summary>Appends to the leader's log. The outcome appears in <see cref="Ready.Committed"/>.</summary>
    public ProposeResult Propose(ReadOnlyMemory<byte> command) =>
        _state.Leading?.Propose(command) ?? ProposeResult.NoLeader;

    /// <summary>Like <see cref="Propose"/>, but a follower forwards the command to the leader.</summary>
    public ProposeResult Forward(ReadOnlyMemory<byte> command, ulong requestId)
    {
        if (_state.Leading is { } leader)
            return leader.Propose(command);
        if (_state.Leader.IsNone)
            return ProposeResult.NoLeader;
        if (command.Length > _state.Options.MaxEntryBytes)
            return ProposeResult.TooLarge;
        _state.Outbox.Send(
            new Message.Forward(_state.Self, _state.Leader, _state.Term, command) { RequestId = requestId });
        return ProposeResult.Accepted;
    }

    /// <summary>Leader only: proposes a membership that differs from the current one by a single change.</summary>
    public ProposeResult ChangeMembership(Membership next) =>
        _state.Leading?.ChangeMembership(next) ?? ProposeResult.NoLeader;

    /// <summary>Leader only. The transfer is abandoned after an election timeout.</summary>
    /// <param name="to">none selects the most up-to-date voter</param>
    public ProposeResult TransferLeadership(MemberId to) =>
        _state.Leading?.Transfer(to) ?? ProposeResult.NoLeader;

    /// <summary>Requests a read index. The result appears exactly once in <see cref="Ready.Reads"/>.</summary>
    /// <param name="requestId">a request ID that was never used before</param>
    public void Read(ulong requestId)
    {
        if (_state.Leading is { } leader)
            leader.Read(_state.Self, requestId);
        else
            _state.ForwardedReads.Request(requestId);
    }

    /// <summary>Returns the pending work. Call repeatedly until the result is empty.</summary>
    public Ready TakeReady()
    {
        _state.Leading?.Send();
        var committed = _state.TakeCommitted();
        return _state.Outbox.Drain(_state.Disk.Take(mayInstall: _state.IsAllApplied), committed);
    }

    /// <summary>The messages alone, for those that a call of the library has produced.</summary>
    public ImmutableArray<Message> TakeMessages() => _state.Outbox.TakeMessages();

    /// <summary>Reports that the write is durable, and that any snapshot in it is installed and restored.</summary>
    public void Flushed(Flush flush)
    {
        _state.Disk.Complete(flush);
        if (flush.Chunk is { } chunk)
            _snapshots.OnDurable(chunk, flush.Installs);
        if (_state.Disk.IsTermDurable)
        {
            _state.Outbox.Release();
            _election.OnHardStateDurable();
        }
        _follower.OnDurable();
        _state.Leading?.OnDurable();
    }

    public void Applied(ulong index) => _state.SetApplied(index);

    public ImmutableArray<LogEntry> EntriesAfter(ulong index) =>
        _state.Log.Slice(index + 1, _state.Log.Last.Index, int.MaxValue, int.MaxValue);

    /// <summary>A snapshot of this member's own state is durable.</summary>
    /// <param name="position">the last entry that it includes, which must be applied</param>
    /// <param name="keepFrom">earlier entries may be dropped from memory if the snapshot includes them</param>
    public void SnapshotTaken(LogPosition position, Membership membership, ulong keepFrom)
    {
        Invariant.Require(membership.IsWellFormed(), "a snapshot has the members of its position");
        _state.SnapshotTaken(position, keepFrom);
    }

    /// <summary>Supplies a chunk that <see cref="Ready.SnapshotReads"/> requested.</summary>
    /// <param name="total">bytes of the whole snapshot</param>
    /// <param name="membership">as of the snapshot's position</param>
    public void SendChunk(SnapshotRead read, ReadOnlyMemory<byte> bytes, long total, Membership membership) =>
        _state.Leading?.SendChunk(read, bytes, total, membership);

    /// <summary>The requested snapshot is missing or corrupt. See <see cref="Ready.WantsSnapshot"/>.</summary>
    public void SnapshotUnreadable(SnapshotRead read) => _state.Leading?.OnUnreadable(read);

    /// <summary>The connection to a peer broke: a hint that it may be gone, never a proof.</summary>
    public void PeerLost(MemberId peer)
    {
        if (_state.Role == RaftRole.Follower && _state.Leader == peer)
            _state.Timer.Shorten();
    }

    /// <summary>Pre-votes and granted pre-vote replies carry a future term, which must not be adopted.</summary>
    private static bool KeepsTerm(Message message) =>
        message is Message.PreVote or Message.PreVoteReply { Granted: true };

    /// <summary>Rejects a stale request with the current term, so that its sender can catch up.</summary>
    private void RejectStaleTerm(Message message)
    {
        var (self, to, term) = (_state.Self, message.From, _state.Term);
        Message? rejection = message switch
        {
            Message.PreVote => new Message.PreVoteReply(self, to, term, Granted: false),
            Message.Vote => new Message.VoteReply(self, to, term, Granted: false),
            Message.Append or Message.SnapshotChunk =>
                new Message.AppendReply(self, to, term, Accepted: false, default, ReadRound: 0),
            Message.ReadIndex req => new Message.ReadIndexReply(self, to, term, req.RequestId, Index: 0),
            Message.Forward req => new Message.ForwardRejected(self, to, term, req.RequestId, ProposeResult.NoLeader),
            _ => null,
        };
        if (rejection is not null)
            _state.Outbox.Send(rejection);
    }

    private Message? Dispatch(Message message)
    {
        switch (message)
        {
            case Message.PreVote req when _election.Considers(req): return req;
            case Message.PreVote req: _election.Reply(req, granted: false); break;
            case Message.PreVoteReply reply: _election.OnPreVoteReply(reply); break;
            case Message.Vote req when _state.Role != RaftRole.Leader: return req;
            case Message.Vote req: _election.Reply(req, granted: false); break;
            case Message.VoteReply reply: _election.OnVoteReply(reply); break;
            case Message.TimeoutNow now: _election.OnTimeoutNow(now); break;
            case Message.Append append when MayLead(append.From): return _follower.OnAppend(append);
            case Message.SnapshotChunk chunk when MayLead(chunk.From): _snapshots.OnChunk(chunk); break;
            case Message.AppendReply reply: _state.Leading?.OnAppendReply(reply); break;
            case Message.SnapshotReply reply: _state.Leading?.OnSnapshotReply(reply); break;
            case Message.ReadIndex req: OnReadIndex(req); break;
            case Message.ReadIndexReply { RequestId: Election.ProbeRequestId } reply:
                _election.OnProbeReply(reply);
                break;
            case Message.ReadIndexReply reply: _state.ForwardedReads.OnReply(reply); break;
            case Message.Forward req: OnForward(req); break;
            case Message.ForwardRejected rejected:
                _state.Outbox.RejectForward(new RejectedForward(rejected.RequestId, rejected.Reason));
                break;
        }
        return null;
    }

    /// <summary>A term has one leader, so leader messages from any other member are ignored.</summary>
    private bool MayLead(MemberId from) =>
        _state.Role != RaftRole.Leader && (_state.Leader.IsNone || _state.Leader == from);

    private void OnReadIndex(Message.ReadIndex req)
    {
        if (_state.Leading is { } leader)
            leader.Read(req.From, req.RequestId);
        else
            _state.Outbox.Send(
                new Message.ReadIndexReply(_state.Self, req.From, _state.Term, req.RequestId, Index: 0));
    }

    private void OnForward(Message.Forward req)
    {
        var result = Propose(req.Command);
        _state.Leading?.MarkAwaited(req.From);
        if (result != ProposeResult.Accepted)
            _state.Outbox.Send(new Message.ForwardRejected(_state.Self, req.From, _state.Term, req.RequestId, result));
    }
}

/// <param name="Match">the highest index that is durable on the peer</param>
internal readonly record struct MemberProgress(MemberId Id, ulong Match, bool IsActive);
