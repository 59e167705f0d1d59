namespace Orchestrator.Raft.Algorithm;

/// <summary>The side of a <see cref="RaftCore"/> that the consensus library calls: its log, its vote and its peers.
/// </summary>
/// <remarks>The library runs on its own threads, so a call may stem from a role or term that has ended. Such a call has
/// no effect. Writes return at once, and the <see cref="Outbox"/> holds back messages until they are durable.</remarks>
internal sealed class LibraryPort(RaftState state, Election election, FollowerState follower)
{
    /// <summary>The members that the library counts. It stops working without the local one.</summary>
    public IEnumerable<MemberId> Members => state.Members.Effective.Members
        .Where(member => member.IsVoter).Select(member => member.Id).Append(state.Self).Distinct();

    /// <summary>The last compacted entry.</summary>
    public LogPosition Compacted => state.Log.Base;

    /// <summary>Whether the next step of an election or of a commit is the library's.</summary>
    public bool IsAwaited => state.Role switch
    {
        RaftRole.Follower => false,
        RaftRole.PreCandidate or RaftRole.Candidate => !state.Ballot.IsOpen || state.Ballot.IsWon,
        RaftRole.Leader => state.Leading!.AwaitsCommit,
    };

    /// <inheritdoc cref="Replication.AwaitsRound"/>
    public bool AwaitsRound => state.Leading?.Replication.AwaitsRound == true;

    // The log

    /// <returns>null if the entry is compacted or does not exist</returns>
    public ulong? TermAt(ulong index) => state.Log.TermAt(index);

    /// <summary>The entries of one append, which may be none.</summary>
    public ImmutableArray<LogEntry> Read(ulong from) => state.NextBatch(from);

    /// <inheritdoc cref="FollowerState.Store"/>
    public void Store(ulong previous, IEnumerable<LogEntry> entries) => follower.Store(previous, entries);

    public void Commit(ulong index)
    {
        if (state.Leading is { } leader)
            leader.OnLibraryCommit(index);
        else
            follower.CommitTo(index);
    }

    // Requests of peers

    public bool MayVoteFor(MemberId candidate) => election.MayVoteFor(candidate);

    public void VoteFor(MemberId candidate) => state.VoteFor(candidate);

    /// <summary>Reports the library's decision on a request from <see cref="RaftCore.Step"/>.</summary>
    public void Reply(Message request, bool accepted)
    {
        switch (request)
        {
            case Message.Append append: follower.Reply(append, accepted); break;
            case Message.Vote vote: election.Reply(vote, accepted); break;
            case Message.PreVote preVote: election.Reply(preVote, accepted); break;
        }
    }

    // Campaigning

    public void RequestPreVote(MemberId member, LogPosition last, Action<bool> answer) =>
        election.RequestPreVote(member, last, answer);

    /// <returns>the term of the election</returns>
    public ulong BecomeCandidate()
    {
        election.BecomeCandidateIfPreVoteWon();
        return state.Term;
    }

    public void RequestVote(MemberId member, ulong term, LogPosition last, Action<bool> answer) =>
        election.RequestVote(member, term, last, answer);

    /// <summary>Also appends the term's no-op entry.</summary>
    public void BecomeLeader(ulong term) => election.BecomeLeaderIfWon(term);

    // Leading

    /// <summary>Whether the library should run a round of replication. Each request is returned once.</summary>
    public bool TakeRoundRequest()
    {
        if (state.Leading is not { Replication.IsRoundDue: true } leader)
            return false;
        leader.Replication.IsRoundDue = false;
        return true;
    }

    public void RequestAppend(
        MemberId member, ulong term, LogPosition previous, ImmutableArray<LogEntry> entries,
        Action<AppendOutcome> answer)
    {
        if (PeerOf(term, member) is { } progress)
            state.Leading!.Replication.RequestAppend(progress, previous, entries, answer);
        else
            answer(Replication.Unreachable);
    }

    public AppendOutcome RequestSnapshot(MemberId member, ulong term) => PeerOf(term, member) is { } progress
        ? state.Leading!.Replication.RequestSnapshot(progress)
        : Replication.Unreachable;

    /// <summary>The library has stopped leading. Unless it was told to, it has lost its quorum.</summary>
    public void StopLeading()
    {
        if (state.Leading is not null)
            state.StepDown(StepDownCause.NoQuorum);
    }

    private ReplicationProgress? PeerOf(ulong term, MemberId member) =>
        term == state.Term ? state.Leading?.Find(member) : null;
}
