namespace Orchestrator.Raft.Algorithm;

/// <summary>The leader's view of one peer. Invariant: match &lt; next.</summary>
/// <param name="next">the initial guess for the next index</param>
internal sealed class ReplicationProgress(MemberId id, ulong next)
{
    public MemberId Id => id;

    /// <summary>The highest index that is durable on the peer and matches the leader's log. Never decreases.</summary>
    public ulong Match { get; private set; }

    /// <summary>The first entry that the peer lacks, judging by its replies.</summary>
    public ulong Next { get; private set; } = next;

    /// <summary>The entries that are sent, but not acknowledged yet.</summary>
    public SentEntries? InFlight { get; set; }

    /// <summary>The first entry that has not been sent.</summary>
    public ulong NextToSend => InFlight?.End.Index + 1 ?? Next;

    /// <summary>The peer accepts appends, so each follows without waiting for the reply to the last one. Otherwise the
    /// leader probes for the end of the shared log, with one append at a time.</summary>
    public bool IsPipelining { get; set; }

    /// <summary>The peer's next entry has been compacted.</summary>
    public bool NeedsSnapshot { get; set; }

    /// <summary>The progress of the snapshot transfer; null if none has begun.</summary>
    public SnapshotCursor? Cursor { get; set; }

    public int TicksSinceReply { get; set; }

    /// <summary>The peer has not replied for an election timeout, nor in the grace period of a busy host.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Ticks for which the peer has lacked entries, and has stored neither one nor a snapshot chunk.</summary>
    public int TicksWithoutProgress { get; set; }

    /// <summary>The latest heartbeat round that the peer acknowledged, which confirms reads (ReadIndex).</summary>
    public ulong AckedRound { get; private set; }

    public bool IsHeartbeatDue { get; set; }

    /// <summary>A tick has passed since the commit index was last sent.</summary>
    public bool IsCommitUpdateDue { get; set; }

    /// <summary>The last index whose commit a caller on the peer may be waiting for.</summary>
    public ulong AwaitedIndex { get; set; }

    public ulong SentCommit { get; private set; }

    public ulong SentRound { get; private set; }

    public void OnReply(ulong round)
    {
        (TicksSinceReply, IsSilent) = (0, false);
        AckedRound = Math.Max(AckedRound, round);
    }

    public void OnAppendSent(ulong commit, ulong round)
    {
        SentCommit = commit;
        SentRound = round;
        IsHeartbeatDue = false;
        IsCommitUpdateDue = false;
    }

    /// <returns>whether the match index advanced</returns>
    public bool Acknowledge(ulong index)
    {
        if (index <= Match)
            return false;
        (Match, TicksWithoutProgress) = (index, 0);
        Next = Math.Max(Next, Match + 1);
        return true;
    }

    /// <summary>Continues with appends, at an index that the next one checks against the peer's log.</summary>
    public void ContinueAt(ulong index) => (Next, NeedsSnapshot, Cursor) = (Math.Max(index, Match + 1), false, null);
}

/// <summary>The entries of one probe, or of consecutive appends in a pipeline.</summary>
/// <param name="previous">the index before the first entry</param>
internal sealed class SentEntries(ulong previous)
{
    private Action<AppendOutcome>? _answer;

    public ulong Previous => previous;

    public LogPosition End { get; set; }

    /// <summary>The library already counts these entries as replicated.</summary>
    public bool IsReported { get; set; }

    public int Age { get; set; }

    public bool IsAwaited => _answer is not null;

    public void Await(Action<AppendOutcome> answer) => _answer = answer;

    /// <returns>false if the library does not wait for these entries</returns>
    public bool TryAnswer(AppendOutcome outcome)
    {
        var answer = _answer;
        _answer = null;
        answer?.Invoke(outcome);
        return answer is not null;
    }
}

/// <summary>What the library learns about one request to a peer.</summary>
/// <param name="LastIndex">after a rejection, the last entry that both logs may share</param>
internal readonly record struct AppendOutcome(AppendResult Result, ulong LastIndex = 0);

internal enum AppendResult
{
    /// <summary>The peer has the entries, or they are in its pipeline.</summary>
    Replicated,

    Rejected,

    /// <summary>The peer is alive, but has not acknowledged the entries yet.</summary>
    Pending,

    /// <summary>The library steps down if a majority is unreachable.</summary>
    Unreachable,
}
