namespace Orchestrator.Raft.Algorithm;

/// <summary>The leader's replication progress for each peer, and quorum calculations over it.</summary>
internal sealed class ProgressTable(RaftState state)
{
    private readonly List<ReplicationProgress> _members = [];
    private ReplicationProgress[] _voters = [];
    private bool _isSelfVoter;

    /// <summary>All peers, including learners and members that are being removed.</summary>
    public IReadOnlyList<ReplicationProgress> Members => _members;

    public ReplicationProgress? Find(MemberId id)
    {
        foreach (var progress in _members)
        {
            if (progress.Id == id)
                return progress;
        }
        return null;
    }

    /// <summary>Call after a membership change. Replication to a new member starts at the end of the log.</summary>
    public void Update()
    {
        var membership = state.Members.Effective;
        foreach (var member in membership.Members)
        {
            if (member.Id != state.Self && Find(member.Id) is null)
                _members.Add(new ReplicationProgress(member.Id, state.Log.Last.Index + 1)
                {
                    // The verdict of the previous leader holds until the peer stores something.
                    TicksWithoutProgress = state.Stalled.Contains(member.Id) ? state.Options.StallTicks : 0,
                });
        }
        foreach (var progress in _members)
            progress.AwaitedIndex = state.Log.Last.Index; // every peer is notified as soon as the change commits
        _isSelfVoter = membership.IsVoter(state.Self);
        _voters = [.. _members.Where(progress => membership.IsVoter(progress.Id))];
    }

    /// <summary>Stops replicating to a removed member that has seen its removal or is unreachable.</summary>
    public void Drop(ReplicationProgress progress)
    {
        progress.InFlight?.TryAnswer(Replication.Unreachable);
        _members.Remove(progress);
    }

    /// <summary>The highest value, such as a match index, that a quorum of voters has reached.</summary>
    /// <param name="own">this member's value</param>
    public ulong QuorumValue(ulong own, Func<ReplicationProgress, ulong> valueOf)
    {
        var count = _voters.Length + (_isSelfVoter ? 1 : 0);
        Span<ulong> reached = count <= 16 ? stackalloc ulong[count] : new ulong[count];
        for (var i = 0; i < _voters.Length; i++)
            reached[i] = valueOf(_voters[i]);
        if (_isSelfVoter)
            reached[^1] = own;
        return Quorum.MajorityValue(reached);
    }

    /// <summary>The most up-to-date of the recently active voters that store entries.</summary>
    public ReplicationProgress? BestVoter(int ticks) => _voters
        .Where(progress => progress.TicksSinceReply < ticks && !IsStalled(progress)).MaxBy(progress => progress.Match);

    public bool IsStalled(ReplicationProgress progress) => progress.TicksWithoutProgress >= state.Options.StallTicks;

    /// <summary>Updates <see cref="RaftState.Stalled"/>.</summary>
    public void Tick()
    {
        ImmutableArray<MemberId> stalled = state.Disk.IsStalled(state.Options.StallTicks) ? [state.Self] : [];
        foreach (var progress in _members)
        {
            if (IsStalled(progress))
                stalled = stalled.Add(progress.Id);
            else if (progress.Match < state.Log.Last.Index)
                progress.TicksWithoutProgress++;
        }
        state.Stalled = stalled;
    }

    public ReplicationProgress? FindVoter(MemberId id) => _voters.FirstOrDefault(progress => progress.Id == id);
}
