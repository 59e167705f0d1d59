namespace Orchestrator.Raft.Algorithm;

/// <summary>Decides when the library may campaign, and carries its requests for votes to the peers. The library's own
/// timer cannot be shortened for a lost leader or a transfer, nor extended for a busy leader.</summary>
/// <remarks>A leader is "busy" if its heartbeat is late but its host still acknowledges TCP data. Followers give
/// it the timer's grace period before they campaign, and meanwhile probe it with ReadIndex requests.</remarks>
internal sealed class Election(RaftState state)
{
    /// <summary>The ID of a ReadIndex request that only probes a late leader. Every version responds to it.</summary>
    public const ulong ProbeRequestId = 0;

    /// <summary>The term for which the leader has asked this member to campaign.</summary>
    private ulong _transferTerm;

    /// <summary>A member does not campaign while its disk is stalled or a snapshot is replacing its log.</summary>
    private bool CanCampaign => IsEligible && !state.DiskIsStalled && !state.Disk.IsInstalling;

    /// <summary>Includes a member whose demotion may be uncommitted. If only this member has the demotion entry, no
    /// other member's log is up to date enough to win an election.</summary>
    private bool IsEligible => state.IsVoter || state.Members.Previous.IsVoter(state.Self);

    /// <summary>A single voter need not wait for the election timeout.</summary>
    private bool IsSoleVoter =>
        state.Role == RaftRole.Follower && state.IsVoter && state.Members.Effective.Quorum() == 1;

    private bool IsHeartbeatLate =>
        !state.Leader.IsNone && state.Timer.TicksSinceRestart >= 2 * state.Options.HeartbeatTicks;

    /// <summary>There is an active leader, so a vote request would only be disruptive.</summary>
    public bool HasLeader =>
        state.Role == RaftRole.Leader || (!state.Leader.IsNone && state.Timer.HasRecentLeaderContact);

    /// <param name="isHostUp">see <see cref="RaftCore.Tick(Predicate{MemberId})"/></param>
    public void Tick(Predicate<MemberId> isHostUp)
    {
        var isLeaderBusy = IsHeartbeatLate && isHostUp(state.Leader);
        // Keep probing the leader: a dead host is detected only when it fails to acknowledge data.
        if (isLeaderBusy && state.Timer.TicksSinceRestart % state.Options.HeartbeatTicks == 0)
            state.Outbox.SendImmediately(new Message.ReadIndex(state.Self, state.Leader, state.Term, ProbeRequestId));
        state.Timer.Tick(isLeaderBusy);
        if (!state.Timer.IsExpired && !IsSoleVoter)
            return;
        if (CanCampaign)
            state.BecomePreCandidate();
        else
            state.ForgetLeader();
    }

    /// <summary>A deposed leader rejects the probe with index 0, which ends its grace period.</summary>
    public void OnProbeReply(Message.ReadIndexReply reply)
    {
        if (reply.Index == 0 && reply.From == state.Leader)
            state.Timer.EndGrace();
    }

    /// <summary>Leadership transfer: campaigns without a pre-vote.</summary>
    public void OnTimeoutNow(Message.TimeoutNow message)
    {
        if (state.Role != RaftRole.Follower || state.Leader != message.From || !CanCampaign)
            return;
        state.BecomeCandidate();
        _transferTerm = state.Term;
    }

    /// <summary>A vote request that would disrupt an active leader is ignored, and does not raise the term.</summary>
    public bool Ignores(Message message) => message is Message.Vote { IsTransfer: false } && HasLeader;

    public bool MayVoteFor(MemberId candidate) =>
        state.Disk.Current.Vote == candidate || (state.Disk.Current.Vote.IsNone && state.Leader.IsNone);

    /// <summary>Whether the library is asked to compare the logs. Otherwise the request is refused.</summary>
    public bool Considers(Message.PreVote request) =>
        !HasLeader && (request.Term > state.Term || MayVoteFor(request.From));

    public void Reply(Message.PreVote request, bool granted) => state.Outbox.SendImmediately(
        new Message.PreVoteReply(state.Self, request.From, granted ? request.Term : state.Term, granted));

    public void Reply(Message.Vote request, bool granted) => state.Outbox.Send(
        new Message.VoteReply(state.Self, request.From, state.Term, granted && request.Term == state.Term));

    /// <summary>A candidate needs no other pre-vote. The library gives up a vote sooner than a slow disk or network
    /// completes it, and then continues the same election from here.</summary>
    public void RequestPreVote(MemberId member, LogPosition last, Action<bool> answer)
    {
        if (state.Role == RaftRole.Candidate)
        {
            answer(true);
            return;
        }
        state.Ballot.Await(member, answer);
        if (state.Role != RaftRole.PreCandidate || state.Ballot.IsOpen)
            return;
        state.Ballot.IsOpen = true;
        foreach (var voter in OtherVoters())
            state.Outbox.SendImmediately(new Message.PreVote(state.Self, voter, state.Term + 1, last));
        Count(state.Self);
    }

    public void BecomeCandidateIfPreVoteWon()
    {
        if (state.Role == RaftRole.PreCandidate && state.Ballot.IsWon)
            state.BecomeCandidate();
    }

    public void RequestVote(MemberId member, ulong term, LogPosition last, Action<bool> answer)
    {
        if (state.Role != RaftRole.Candidate || term != state.Term)
        {
            answer(false);
            return;
        }
        state.Ballot.Await(member, answer);
        if (state.Ballot.IsOpen)
            return;
        state.Ballot.IsOpen = true;
        foreach (var voter in OtherVoters())
            state.Outbox.Send(new Message.Vote(state.Self, voter, term, last, IsTransfer: term == _transferTerm));
    }

    public void BecomeLeaderIfWon(ulong term)
    {
        if (state.Role == RaftRole.Candidate && term == state.Term && state.Ballot.IsWon)
            state.BecomeLeader();
    }

    public void OnPreVoteReply(Message.PreVoteReply reply)
    {
        if (reply.Granted && state.Role == RaftRole.PreCandidate && reply.Term == state.Term + 1)
            Count(reply.From);
    }

    public void OnVoteReply(Message.VoteReply reply)
    {
        if (reply.Granted && state.Role == RaftRole.Candidate)
            Count(reply.From);
    }

    /// <summary>Called once the term and vote are on disk. Only then may a candidate count its own vote.</summary>
    public void OnHardStateDurable()
    {
        if (state.Role == RaftRole.Candidate)
            Count(state.Self);
    }

    private void Count(MemberId voter)
    {
        state.Ballot.Grant(voter);
        if (state.Role == RaftRole.PreCandidate || state.Disk.IsTermDurable)
            state.Ballot.DecideIfQuorum(state.Members.Effective);
    }

    private IEnumerable<MemberId> OtherVoters() => state.Members.Effective.Members
        .Where(member => member.IsVoter && member.Id != state.Self).Select(member => member.Id);
}
