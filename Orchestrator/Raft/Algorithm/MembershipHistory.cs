namespace Orchestrator.Raft.Algorithm;

/// <summary>The latest (effective) membership in the log, and earlier ones that a log truncation may restore.</summary>
internal sealed class MembershipHistory
{
    private readonly List<(ulong Index, Membership Membership)> _known = [];

    public MembershipHistory(ulong index, Membership membership) => Reset(index, membership);

    public Membership Effective => _known[^1].Membership;

    /// <summary>The membership before <see cref="Effective"/>, or that one itself once it is known to be committed.
    /// The result is always committed, even if this member does not know that yet: after a restart,
    /// <see cref="Committed"/> can be much older.</summary>
    public Membership Previous => _known[^Math.Min(2, _known.Count)].Membership;

    public Membership Committed => _known[0].Membership;

    public ulong EffectiveIndex => _known[^1].Index;

    public bool HasUncommitted => _known.Count > 1;

    /// <summary>Whether the ID is a member, or would be one again if <see cref="Effective"/> were undone.</summary>
    public bool Has(MemberId id) =>
        Effective.Find(id) is not null || Previous.Find(id) is not null || Committed.Find(id) is not null;

    public void Append(ulong index, Membership membership) => _known.Add((index, membership));

    public void Truncate(ulong index)
    {
        while (_known.Count > 1 && _known[^1].Index >= index)
            _known.RemoveAt(_known.Count - 1);
    }

    public void CommitTo(ulong index)
    {
        while (_known.Count > 1 && _known[1].Index <= index)
            _known.RemoveAt(0);
    }

    /// <summary>Resets the history after a snapshot replaced the log.</summary>
    public void Reset(ulong index, Membership membership)
    {
        _known.Clear();
        _known.Add((index, membership));
    }
}
