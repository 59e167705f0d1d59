namespace Orchestrator.Raft.Algorithm;

/// <summary>Replicates to removed members until they learn that their removal is committed, so that they can shut
/// down. Times out, since they may be unreachable.</summary>
internal sealed class PendingRemovals(RaftState state, ProgressTable table)
{
    private readonly List<Removal> _leaving = [];

    /// <summary>Starts tracking the members that a newly appended membership removes.</summary>
    public void Begin()
    {
        var membership = state.Members.Effective;
        foreach (var progress in table.Members)
            if (membership.Find(progress.Id) is null && _leaving.TrueForAll(known => known.Progress != progress))
                _leaving.Add(new Removal(progress, state.Members.EffectiveIndex));
    }

    /// <param name="round">a ReadIndex round that began after the commit. A member that acknowledges this round has
    /// learned of the commit</param>
    public void OnCommitted(ulong round)
    {
        foreach (var removal in _leaving)
            if (removal.Round == 0 && removal.Index <= state.Commit)
                removal.Round = round;
    }

    public bool IsAnyCommittedBy(ulong commit) =>
        _leaving.Exists(removal => removal.Round == 0 && removal.Index <= commit);

    public void OnReply(ReplicationProgress progress) =>
        RemoveWhere(removal => removal.Progress == progress && removal.Round > 0
            && progress.AckedRound >= removal.Round && progress.Match >= removal.Index);

    public void Tick()
    {
        foreach (var removal in _leaving)
            removal.Age += removal.Round > 0 ? 1 : 0;
        RemoveWhere(removal => removal.Age >= 2 * state.Options.ElectionTicks);
    }

    private void RemoveWhere(Predicate<Removal> isDone)
    {
        for (var i = _leaving.Count - 1; i >= 0; i--)
        {
            if (!isDone(_leaving[i]))
                continue;
            table.Drop(_leaving[i].Progress);
            _leaving.RemoveAt(i);
        }
    }

    /// <param name="Index">the index of the entry that removes the member</param>
    private sealed record Removal(ReplicationProgress Progress, ulong Index)
    {
        /// <summary>0 until the removal is committed.</summary>
        public ulong Round { get; set; }

        /// <summary>Ticks since the removal was committed.</summary>
        public int Age { get; set; }
    }
}
