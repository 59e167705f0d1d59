namespace Orchestrator.Raft.Algorithm;

/// <summary>Leader election with pre-vote: requests and grants votes.</summary>
/// <remarks>A leader is "busy" if its heartbeat is late but its host still acknowledges TCP data. Followers give
/// it a grace period before they campaign, and meanwhile probe it with ReadIndex requests.</remarks>
internal sealed class Election(RaftState state)
{
    /// <summary>The ID of a ReadIndex request that only probes a late leader. Every version responds to it.</summary>
    public const ulong ProbeRequestId = 0;

    private readonly HashSet<MemberId> _granted = [];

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
            StartPreVote();
        else
            state.ForgetLeader();
    }

    /// <summary>A deposed leader rejects the probe with index 0, which ends its grace period.</summary>
    public void OnProbeReply(Message.ReadIndexReply reply)
    {
        if (reply.Index == 0 && reply.From == state.Leader)
            state.Timer.EndGrace();
    }

    /// <summary>Leadership transfer: campaigns immediately, without a pre-vote.</summary>
    public void OnTimeoutNow(Message.TimeoutNow message)
    {
        if (state.Role == RaftRole.Follower && state.Leader == message.From && CanCampaign)
            Campaign(isTransfer: true);
    }

    /// <summary>A vote request that would disrupt an active leader is ignored, and does not raise the term.</summary>
    public bool Ignores(Message message) => message is Message.Vote { IsTransfer: false } && HasLeader;

    public void OnPreVote(Message.PreVote request)
    {
        var granted = !HasLeader && IsUpToDate(request.Last) && (request.Term > state.Term || MayVoteFor(request.From));
        var term = granted ? request.Term : state.Term;
        state.Outbox.SendImmediately(new Message.PreVoteReply(state.Self, request.From, term, granted));
    }

    public void OnVote(Message.Vote request)
    {
        var granted = MayVoteFor(request.From) && IsUpToDate(request.Last);
        if (granted)
            state.VoteFor(request.From);
        state.Outbox.Send(new Message.VoteReply(state.Self, request.From, state.Term, granted));
    }

    public void OnPreVoteReply(Message.PreVoteReply reply)
    {
        if (reply.Granted && state.Role == RaftRole.PreCandidate && reply.Term == state.Term + 1)
            CountVote(reply.From);
    }

    public void OnVoteReply(Message.VoteReply reply)
    {
        if (reply.Granted && state.Role == RaftRole.Candidate)
            CountVote(reply.From);
    }

    /// <summary>Called once the term and vote are on disk. Only then may a candidate count its own vote.</summary>
    public void OnHardStateDurable()
    {
        if (state.Role == RaftRole.Candidate)
            CountVote(state.Self);
    }

    private void StartPreVote()
    {
        state.BecomePreCandidate();
        _granted.Clear();
        SendToVoters(to => new Message.PreVote(state.Self, to, state.Term + 1, state.Log.Last));
        CountVote(state.Self);
    }

    private void Campaign(bool isTransfer)
    {
        state.BecomeCandidate();
        _granted.Clear();
        SendToVoters(to => new Message.Vote(state.Self, to, state.Term, state.Log.Last, isTransfer));
    }

    private void CountVote(MemberId voter)
    {
        _granted.Add(voter);
        var votes = state.Members.Effective.Members.Count(member => member.IsVoter && _granted.Contains(member.Id));
        if (votes < state.Members.Effective.Quorum())
            return;
        if (state.Role == RaftRole.PreCandidate)
            Campaign(isTransfer: false);
        else if (state.Disk.IsTermDurable)
            state.BecomeLeader();
    }

    private void SendToVoters(Func<MemberId, Message> request)
    {
        foreach (var member in state.Members.Effective.Members)
        {
            if (!member.IsVoter || member.Id == state.Self)
                continue;
            var message = request(member.Id);
            if (message is Message.PreVote)
                state.Outbox.SendImmediately(message);
            else
                state.Outbox.Send(message);
        }
    }

    private bool MayVoteFor(MemberId candidate) =>
        state.Disk.Current.Vote == candidate || (state.Disk.Current.Vote.IsNone && state.Leader.IsNone);

    private bool IsUpToDate(LogPosition last) =>
        last.Term > state.Log.Last.Term || (last.Term == state.Log.Last.Term && last.Index >= state.Log.Last.Index);
}
