using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

/// <summary>Decides when to take a snapshot, and how much of the log to keep. Used by the node's loop only.</summary>
/// <remarks>The newest entries are kept for lagging members, since they are cheaper to send than a snapshot. During a
/// rotation of the disk encryption key, these entries are kept in memory only, and any new entry triggers a snapshot.
/// The old key's files can be deleted once the last two snapshots and the log after the older one use the new key.
/// </remarks>
internal sealed class SnapshotTaker(RaftNodeOptions options, NodeDisk disk, RaftCore core)
{
    /// <summary>Caps the snapshots per key rotation. Two suffice, or three if one was already in progress.</summary>
    private const int MaxPerKey = 4;

    /// <summary>Up to this size in bytes, a snapshot is cheap even if it compacts little of the log.</summary>
    private const long SmallState = 4 * 1024 * 1024;

    /// <summary>Bytes of entries kept beside even the smallest state, for members that lag only briefly.</summary>
    private const long MinKeptBytes = 1024 * 1024;

    /// <summary>A larger state waits until the log, which a restart must replay, reaches 1/4 of its size.</summary>
    private const int StateToLogRatio = 4;

    private readonly Queue<Recent> _recent = [];
    private long _stateBytes;
    private long _recentBytes;
    private int _newEntries;
    private ulong _keyId;
    private int _snapshotsForKey;
    private long _newBytes;
    private bool _inProgress;
    private bool _isRequested;

    private bool IsDue => !_inProgress && (_isRequested || IsLogLong || IsKeyRotationPending);

    private bool IsLogLong => ((ulong)_newEntries >= Interval || _newBytes >= MaxLogBytes) && IsWorthTheCost;

    /// <summary>The log stays in memory until a snapshot, so its limit follows the size of the state.</summary>
    private long MaxLogBytes => Math.Min(options.SnapshotBytes, Math.Max(SmallState, StateToLogRatio * _stateBytes));

    /// <summary>A member that lacks more than the state's size catches up faster with a snapshot.</summary>
    private long MaxKeptBytes => Math.Min(options.KeptBytes, Math.Max(MinKeptBytes, _stateBytes));

    private bool IsKeyRotationPending => _newEntries > 0 && disk.Keys.HasOld && _snapshotsForKey < MaxPerKey;

    private ulong Interval => options.SnapshotEntriesOverride() ?? (ulong)options.SnapshotEntries;

    private bool IsWorthTheCost => _stateBytes <= SmallState || _newBytes >= _stateBytes / StateToLogRatio;

    public void OnApplied(LogEntry applied)
    {
        _newEntries++;
        _newBytes += applied.Payload.Length;
        _recent.Enqueue(new Recent(applied.Index, applied.Payload.Length));
        _recentBytes += applied.Payload.Length;
        while (_recent.Count > options.KeptEntries || _recentBytes > MaxKeptBytes)
            _recentBytes -= _recent.Dequeue().Bytes;
    }

    /// <summary>Forces a snapshot, regardless of what was applied since the last one.</summary>
    public void Request() => _isRequested = true;

    /// <summary>Resets the counters after a leader's snapshot was installed.</summary>
    public void Reset()
    {
        (_newEntries, _newBytes, _recentBytes) = (0, 0, 0);
        _recent.Clear();
    }

    /// <summary>Captures the state if a snapshot is due. It is serialized and written in the background.</summary>
    public void TakeIfDue(AppliedState applied, ReplicatedState state)
    {
        if (disk.Keys.Active.Id != _keyId)
            (_keyId, _snapshotsForKey) = (disk.Keys.Active.Id, 0);
        if (!IsDue)
            return;
        (_inProgress, _isRequested) = (true, false);
        if (disk.Keys.HasOld)
            _snapshotsForKey++;
        var keepFrom = _recent.TryPeek(out var oldest) ? oldest.Index : applied.Position.Index + 1;
        (_newEntries, _newBytes) = (0, 0);
        disk.WriteSnapshot(applied, state.CaptureSnapshot(), bytes =>
        {
            _stateBytes = bytes;
            core.SnapshotTaken(applied.Position, applied.Membership, keepFrom);
            disk.RemoveThrough(
                disk.Keys.HasOld ? applied.Position.Index : keepFrom - 1, () => _inProgress = false);
        });
    }

    private readonly record struct Recent(ulong Index, int Bytes);
}

/// <summary>The last applied position, and the membership at that position.</summary>
internal readonly record struct AppliedState(LogPosition Position, Membership Membership);
