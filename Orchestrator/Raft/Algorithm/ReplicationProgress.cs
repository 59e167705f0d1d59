using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

internal enum ProgressState
{
    /// <summary>The match index is unknown: one append is sent at a time.</summary>
    Probing,

    /// <summary>The logs match: appends are pipelined, up to a limit.</summary>
    Replicating,

    /// <summary>The peer's next entry has been compacted: it receives a snapshot.</summary>
    Snapshot,
}

/// <summary>The leader's view of one peer. Invariant: match &lt; next.</summary>
/// <param name="next">the initial guess for the next index</param>
internal sealed class ReplicationProgress(MemberId id, ulong next)
{
    private readonly Queue<(ulong Last, long Bytes)> _inflight = [];
    private long _inflightBytes;

    public MemberId Id => id;
    public ProgressState State { get; private set; } = ProgressState.Probing;

    /// <summary>The highest index that is durable on the peer and matches the leader's log. Never decreases.</summary>
    public ulong Match { get; private set; }

    public ulong Next { get; private set; } = next;

    public bool ProbeSent { get; private set; }

    public int TicksSinceReply { get; set; }

    /// <summary>The latest heartbeat round that the peer acknowledged, which confirms reads (ReadIndex).</summary>
    public ulong AckedRound { get; private set; }

    public bool IsHeartbeatDue { get; set; }

    /// <summary>A tick has passed since the commit index was last sent.</summary>
    public bool IsCommitUpdateDue { get; set; }

    /// <summary>The last index whose commit a caller on the peer may be waiting for.</summary>
    public ulong AwaitedIndex { get; set; }

    /// <summary>The progress of the snapshot transfer; null if none has begun.</summary>
    public SnapshotCursor? Cursor { get; set; }

    public ulong SentCommit { get; private set; }

    public ulong SentRound { get; private set; }

    public bool HasCapacity(RaftOptions options) =>
        _inflight.Count < options.MaxInflightAppends && _inflightBytes < options.MaxInflightBytes;

    public void OnReply(ulong round)
    {
        TicksSinceReply = 0;
        AckedRound = Math.Max(AckedRound, round);
    }

    public void OnAppendSent(ulong commit, ulong round)
    {
        SentCommit = commit;
        SentRound = round;
        IsHeartbeatDue = false;
        IsCommitUpdateDue = false;
        ProbeSent = true;
    }

    public void AddInflight(ulong last, long bytes)
    {
        _inflight.Enqueue((last, bytes));
        _inflightBytes += bytes;
        Next = last + 1;
    }

    /// <returns>whether the match index advanced</returns>
    public bool Acknowledge(ulong index)
    {
        while (_inflight.TryPeek(out var oldest) && oldest.Last <= index)
            _inflightBytes -= _inflight.Dequeue().Bytes;
        if (index <= Match)
            return false;
        Match = index;
        Next = Math.Max(Next, Match + 1);
        return true;
    }

    public void Replicate() => Enter(ProgressState.Replicating, Match + 1);

    public void Probe(ulong next) => Enter(ProgressState.Probing, Math.Max(next, Match + 1));

    public void NeedSnapshot() => Enter(ProgressState.Snapshot, Next);

    private void Enter(ProgressState state, ulong next)
    {
        Invariant.Require(next > Match, "what is acknowledged is not sent again");
        State = state;
        Next = next;
        ProbeSent = false;
        Cursor = null;
        _inflight.Clear();
        _inflightBytes = 0;
    }
}
