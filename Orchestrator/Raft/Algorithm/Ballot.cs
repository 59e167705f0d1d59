namespace Orchestrator.Raft.Algorithm;

/// <summary>The replies to one pre-vote or election. The library counts them only once it has an answer from every
/// member, so those that are missing when a quorum has agreed are reported as refusals.</summary>
/// <remarks>Each change of role begins a new ballot. That of a follower is never decided, which keeps the library from
/// campaigning until the <see cref="ElectionTimer"/> expires.</remarks>
internal sealed class Ballot(MemberId self)
{
    private readonly HashSet<MemberId> _granted = [];
    private readonly List<(MemberId Member, Action<bool> Answer)> _waiting = [];

    /// <summary>The requests have been sent.</summary>
    public bool IsOpen { get; set; }

    public bool IsWon { get; private set; }

    public void Await(MemberId member, Action<bool> answer)
    {
        _waiting.Add((member, answer));
        if (IsWon)
            Answer();
    }

    public void Grant(MemberId member) => _granted.Add(member);

    public void DecideIfQuorum(Membership membership)
    {
        IsWon |= membership.Members.Count(one => one.IsVoter && _granted.Contains(one.Id)) >= membership.Quorum();
        if (IsWon)
            Answer();
    }

    /// <summary>Completes the pending requests. Unless the ballot is won, each vote is reported as denied.</summary>
    public void Answer()
    {
        foreach (var (member, answer) in _waiting)
            answer(IsWon && (member == self || _granted.Contains(member)));
        _waiting.Clear();
    }
}
