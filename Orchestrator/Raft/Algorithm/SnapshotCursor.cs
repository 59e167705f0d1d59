namespace Orchestrator.Raft.Algorithm;

/// <summary>The progress of a snapshot transfer to one peer.</summary>
/// <param name="Offset">bytes that the peer has received</param>
/// <param name="Awaits">the event that must occur before the next chunk is sent</param>
internal readonly record struct SnapshotCursor(LogPosition Position, long Offset, SnapshotAwaits Awaits)
{
    /// <summary>Ticks since the last progress. A chunk or its reply may be lost.</summary>
    public int Age { get; init; }
}

internal enum SnapshotAwaits
{
    Nothing,

    Read,

    /// <summary>A chunk is in flight, or the peer is writing it.</summary>
    Reply,
}
