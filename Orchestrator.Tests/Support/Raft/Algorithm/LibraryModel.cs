using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Support.Raft.Algorithm;

/// <summary>A deterministic stand-in for DotNext, whose timers and threads no seed can replay. It makes the same calls
/// in the same order. The tests of whole nodes run the library itself.</summary>
internal sealed class LibraryModel(RaftCore core)
{
    private readonly LibraryPort _port = core.Library;
    private ModelLeader? _leader;
    private Poll? _poll;

    /// <summary>The term in which the leader's rounds have ended, as after an exception in the library.</summary>
    public ulong FailedTerm { get; set; }

    public void Step(Message message)
    {
        if (core.Step(message) is { } request)
            _port.Reply(request, Accepts(request));
    }

    /// <summary>Does what the library would have done by now, and then takes the core's output.</summary>
    public Ready TakeReady()
    {
        while (Campaign())
        {
            // A sole voter goes through several steps at once.
        }
        if (core.Role != RaftRole.Leader)
            _leader = null;
        else if (_leader?.Term != core.Term)
            _leader = new ModelLeader(core);
        if (core.Term != FailedTerm)
            _leader?.Run();
        return core.TakeReady();
    }

    private bool Accepts(Message request)
    {
        switch (request)
        {
            case Message.Append append when _port.TermAt(append.Previous.Index) == append.Previous.Term:
                _port.Store(append.Previous.Index, append.Entries);
                _port.Commit(Math.Min(append.Commit, append.Previous.Index + (ulong)append.Entries.Length));
                return true;
            case Message.Vote vote when _port.MayVoteFor(vote.From) && IsUpToDate(vote.Last):
                _port.VoteFor(vote.From);
                return true;
            default:
                return request is Message.PreVote preVote && IsUpToDate(preVote.Last);
        }
    }

    private bool IsUpToDate(LogPosition last) =>
        (last.Term, last.Index).CompareTo((core.LastPosition.Term, core.LastPosition.Index)) >= 0;

    /// <returns>whether it has taken a step</returns>
    private bool Campaign()
    {
        if (_poll is null && core.Role is RaftRole.PreCandidate or RaftRole.Candidate)
        {
            Ask(term: null, (member, answer) => _port.RequestPreVote(member, core.LastPosition, answer));
            return true;
        }
        if (_poll is not { Missing: 0 } poll)
            return false;
        _poll = null;
        if (poll.Balance > 0 && poll.Term is { } won)
            _port.BecomeLeader(won);
        else if (poll.Balance > 0)
        {
            var term = _port.BecomeCandidate();
            Ask(term, (member, answer) => _port.RequestVote(member, term, core.LastPosition, answer));
        }
        return true;
    }

    private void Ask(ulong? term, Action<MemberId, Action<bool>> request)
    {
        var members = _port.Members.ToArray();
        var poll = _poll = new Poll(term) { Missing = members.Length };
        foreach (var member in members)
            request(member, granted => (poll.Missing, poll.Balance) = (poll.Missing - 1, poll.Balance + (granted ? 1 : -1)));
    }

    /// <param name="Term">null for a pre-vote</param>
    private sealed record Poll(ulong? Term)
    {
        public int Missing { get; set; }

        public int Balance { get; set; }
    }
}
