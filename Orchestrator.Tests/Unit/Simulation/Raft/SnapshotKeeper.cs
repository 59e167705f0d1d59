using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Takes snapshots of a process's state, and reads them for members that lag behind.</summary>
internal sealed class SnapshotKeeper(World world, MemberProcess process)
{
    private bool _isWriting;
    private bool _isWanted;

    /// <summary>Reads fail until the next snapshot is written.</summary>
    public bool IsUnreadable { get; set; }

    /// <summary>Starts a snapshot of the applied state. A crash before it completes discards it.</summary>
    public void Take()
    {
        if (process.Applies.Machine.Applied.Index > process.Member.Disk.Snapshot.Position.Index)
            Begin();
    }

    /// <summary>Replaces an unreadable snapshot, possibly at the same index, once no other is being written.</summary>
    public void Replace()
    {
        _isWanted = true;
        Begin();
    }

    public void Serve(SnapshotRead read) =>
        world.Time.After(world.Random.Next((int)Timeline.Tick), () => process.Input(() => Read(read)));

    private void Begin()
    {
        if (_isWriting)
            return;
        (_isWriting, _isWanted) = (true, false);
        var applied = process.Applies.Machine.Applied;
        var snapshot = new StoredSnapshot(applied, process.Applies.Membership, process.Applies.Machine.Save());
        world.Time.After(world.Random.Next(4 * (int)Timeline.Tick), () => process.Input(() => Complete(snapshot)));
    }

    private void Complete(StoredSnapshot snapshot)
    {
        _isWriting = false;
        if (snapshot.Position.Index >= process.Member.Disk.Snapshot.Position.Index)
            Keep(snapshot);
        if (_isWanted)
            Begin();
    }

    private void Keep(StoredSnapshot snapshot)
    {
        IsUnreadable = false;
        process.Member.Disk.Add(snapshot);
        // Keep some entries before the snapshot for members that lag only slightly.
        var kept = (ulong)world.Random.Next(6);
        var keepFrom = snapshot.Position.Index + 1 > kept ? snapshot.Position.Index + 1 - kept : 1;
        process.Member.Disk.Compact(keepFrom);
        world.Trace?.Add($"{process.Member.Id} has a snapshot at {snapshot.Position}, keeps from {keepFrom}");
        process.Core.SnapshotTaken(snapshot.Position, snapshot.Membership, keepFrom);
    }

    private void Read(SnapshotRead read)
    {
        world.Trace?.Add($"{process.Member.Id} reads {read}");
        if (IsUnreadable || process.Member.Disk.Find(read.Position) is not { } snapshot)
        {
            process.Core.SnapshotUnreadable(read);
            return;
        }
        var length = Math.Min(read.MaxBytes, snapshot.State.Length - (int)read.Offset);
        process.Core.SendChunk(read, snapshot.State.AsMemory((int)read.Offset, length), snapshot.State.Length,
            snapshot.Membership);
    }
}
