using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Algorithm;

/// <summary>Times are in ticks. The caller of <see cref="RaftCore.Tick()"/> defines the tick length.</summary>
internal sealed record RaftOptions
{
    public required MemberId Self { get; init; }

    public required int Seed { get; init; } // randomizes election timeouts

    public int HeartbeatTicks { get; init; } = 2;

    /// <summary>The minimum election timeout. The actual timeout is random and less than twice this.</summary>
    public int ElectionTicks { get; init; } = 20;

    /// <summary>How much longer a member waits at most for a peer that is silent but whose host is up, and for its own
    /// disk while the followers' disks are faster. A replacement for a hung leader must still be elected before the
    /// leases of exclusive tasks expire.</summary>
    public int GraceTicks => 3 * ElectionTicks;

    /// <summary>A member that stores nothing for this long, although it has something to store, is reported as stalled.
    /// It is far longer than a flush on a saturated host.</summary>
    public int StallTicks => 15 * ElectionTicks;

    /// <summary>How long a leader waits for the library to commit. Less than <see cref="StallTicks"/>, so that the
    /// followers are not blamed for entries that were never sent to them.</summary>
    public int CommitTimeoutTicks => 10 * ElectionTicks;

    public int MaxEntryBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>An append takes no more entries once it reaches this size. One entry always fits.</summary>
    public int MaxAppendBytes { get; init; } = 1024 * 1024;

    public int MaxAppendEntries { get; init; } = 4096;

    /// <summary>No append follows while this many bytes to a peer are unacknowledged.</summary>
    public long MaxInFlightBytes => 4L * MaxAppendBytes;

    /// <summary>The same limit in entries.</summary>
    public int MaxInFlightEntries { get; init; } = 512;

    public long MaxUncommittedBytes { get; init; } = 64 * 1024 * 1024;

    public int SnapshotChunkBytes { get; init; } = 1024 * 1024;

    public int MaxPendingReads { get; init; } = 4096;

    public void Validate()
    {
        Invariant.Require(!Self.IsNone, "a member has an id");
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(HeartbeatTicks);
        ArgumentOutOfRangeException.ThrowIfLessThan(ElectionTicks, 2 * HeartbeatTicks);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxEntryBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxAppendBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxAppendEntries);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxInFlightEntries);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxUncommittedBytes, MaxEntryBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(SnapshotChunkBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxPendingReads);
    }
}
