namespace Orchestrator.Raft.Algorithm;

/// <summary>The state read from disk at startup, which initializes a <see cref="RaftCore"/>.</summary>
internal sealed record RecoveredState
{
    public HardState HardState { get; init; }

    /// <summary>The position of the latest snapshot, from which the state is restored; default if none.</summary>
    public LogPosition Snapshot { get; init; }

    /// <summary>As of <see cref="Snapshot"/>. With no members and an empty log, the host waits to join.</summary>
    public required Membership Membership { get; init; }

    /// <summary>Durable and contiguous: all entries after the snapshot, and possibly some that it includes.</summary>
    public ImmutableArray<LogEntry> Entries { get; init; } = [];

    /// <summary>A partially received newer snapshot; default if there is none.</summary>
    public ReceivedPart Received { get; init; }
}

/// <summary>The durable and verified prefix of a snapshot that is being received.</summary>
internal readonly record struct ReceivedPart(LogPosition Position, long Bytes, long Total);
