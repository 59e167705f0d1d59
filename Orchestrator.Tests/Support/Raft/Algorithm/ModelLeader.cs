using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Support.Raft.Algorithm;

/// <summary>The leader of a <see cref="LibraryModel"/>. One round runs at a time, and a slower voter works through the
/// rounds that have ended without it. Like the library, it commits the median of the replies so far.</summary>
internal sealed class ModelLeader(RaftCore core)
{
    private const int MaxLag = 16;
    private const int MaxSteps = 10_000;

    private readonly LibraryPort _port = core.Library;
    private readonly SortedDictionary<MemberId, Voter> _voters = [];
    private Round? _round;

    public ulong Term { get; } = core.Term;

    public void Run()
    {
        for (var steps = 0; core.Role == RaftRole.Leader && (_voters.Any(voter => Serve(voter.Key, voter.Value)) || EndRound() || BeginRound()); steps++)
            Invariant.Require(steps < MaxSteps, "rounds end without further input");
    }

    private bool BeginRound()
    {
        if (_round is not null || !_port.TakeRoundRequest())
            return false;
        var members = _port.Members.Where(id => id != core.Leader).ToArray();
        foreach (var removed in _voters.Keys.Except(members).ToArray())
            _voters.Remove(removed);
        _round = new Round(members.Length + 1);
        _round.Replies.Add(core.LastPosition.Index);
        foreach (var member in members)
        {
            _voters.TryAdd(member, new Voter { Next = core.LastPosition.Index + 1 });
            if (_voters[member].Rounds.Count < MaxLag)
                _voters[member].Rounds.Enqueue(_round);
            else
                _round.Replies.Add(null);
        }
        return true;
    }

    private bool EndRound()
    {
        if (_round is not { } round)
            return false;
        var majority = (round.Size / 2) + 1;
        var (stored, alive) = (round.Replies.Count(index => index > 0), round.Replies.Count(index => index is not null));
        var missing = round.Size - round.Replies.Count;
        if (alive + missing < majority)
            _port.StopLeading();
        else if (stored >= majority || (alive >= majority && stored + missing < majority))
            _port.Commit(round.Replies.Select(index => index ?? 0).Order().ElementAt((round.Replies.Count - 1) / 2));
        else
            return false;
        _round = null;
        return true;
    }

    private bool Serve(MemberId member, Voter voter)
    {
        if (voter.IsWaiting || !voter.Rounds.TryDequeue(out var round))
            return false;
        if (Math.Max(voter.Next, 1) <= _port.Compacted.Index)
        {
            Record(voter, round, _port.RequestSnapshot(member, Term), _port.Compacted with { Term = 0 });
            return true;
        }
        var index = Math.Max(voter.Next, 1) - 1;
        var (previous, entries) = (new LogPosition(index, _port.TermAt(index)!.Value), _port.Read(index + 1));
        voter.IsWaiting = true;
        _port.RequestAppend(member, Term, previous, entries, outcome => Record(voter, round, outcome, entries.IsEmpty ? previous : entries[^1].Position));
        return true;
    }

    private void Record(Voter voter, Round round, AppendOutcome outcome, LogPosition end)
    {
        voter.IsWaiting = false;
        if (outcome.Result == AppendResult.Replicated)
            voter.Next = end.Index + 1;
        else if (outcome.Result == AppendResult.Rejected)
            voter.Next = Math.Min(Math.Max(voter.Next, 1) - 1, outcome.LastIndex + 1);
        round.Replies.Add(outcome.Result switch
        {
            AppendResult.Unreachable => null,
            AppendResult.Replicated when end.Term == Term => end.Index,
            _ => 0,
        });
    }

    private sealed class Voter
    {
        public Queue<Round> Rounds { get; } = [];

        public ulong Next { get; set; }

        public bool IsWaiting { get; set; }
    }

    private sealed record Round(int Size)
    {
        /// <summary>The stored index; 0 from a member that is only alive, and null from an unreachable one.</summary>
        public List<ulong?> Replies { get; } = [];
    }
}
