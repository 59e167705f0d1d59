namespace Orchestrator.Raft.Algorithm;

/// <summary>The work that the core has produced since the previous call. The parts are independent.</summary>
internal sealed record Ready
{
    /// <summary>Send these now, in order per receiver. A message that needs a disk flush appears after it.</summary>
    public ImmutableArray<Message> Messages { get; init; } = [];

    /// <summary>Persist it, then call <see cref="RaftCore.Flushed"/>. Null if unneeded or one is in flight.</summary>
    public Flush? Flush { get; init; }

    /// <summary>Already durable locally. Apply each once, in order, then call <see cref="RaftCore.Applied"/>.</summary>
    public ImmutableArray<LogEntry> Committed { get; init; } = [];

    /// <summary>Reads that may be answered once the state machine has applied their index.</summary>
    public ImmutableArray<ReadReady> Reads { get; init; } = [];

    /// <summary>Snapshot chunks that peers need. Read each, then call <see cref="RaftCore.SendChunk"/>.</summary>
    public ImmutableArray<SnapshotRead> SnapshotReads { get; init; } = [];

    /// <summary>The latest snapshot is unreadable. Snapshot the applied state, even at the same index, then call
    /// <see cref="RaftCore.SnapshotTaken"/>.</summary>
    public bool WantsSnapshot { get; init; }

    public ImmutableArray<RejectedForward> Rejected { get; init; } = [];

    public bool IsEmpty => Messages.IsEmpty && Flush is null && Committed.IsEmpty && Reads.IsEmpty
        && SnapshotReads.IsEmpty && Rejected.IsEmpty && !WantsSnapshot;
}

/// <summary>One disk write. Its steps, in order: store the snapshot chunk, or install the snapshot and empty the log;
/// write the hard state; truncate the log and append the entries.</summary>
internal sealed record Flush
{
    /// <summary>Term and vote, replaced atomically. Null if unchanged.</summary>
    public HardState? HardState { get; init; }

    /// <summary>Contiguous. If the first index already exists in the durable log, truncate from there first.</summary>
    public ImmutableArray<LogEntry> Entries { get; init; } = [];

    /// <summary>A snapshot chunk from the leader, stored beside the log until the snapshot is complete.</summary>
    public Message.SnapshotChunk? Chunk { get; init; }

    /// <summary>The chunk is the last: verify and install the snapshot, drop the log, restore the state machine, and
    /// then call <see cref="RaftCore.Flushed"/>.</summary>
    public bool Installs { get; init; }
}

internal readonly record struct HardState(ulong Term, MemberId Vote);

/// <param name="Index">the read may proceed once this index is applied; 0 if no leader confirmed it</param>
internal readonly record struct ReadReady(ulong RequestId, ulong Index);

/// <param name="Offset">in bytes</param>
internal readonly record struct SnapshotRead(MemberId To, LogPosition Position, long Offset, int MaxBytes);

internal readonly record struct RejectedForward(ulong RequestId, ProposeResult Reason);
