namespace Orchestrator.Raft.Algorithm;

/// <summary>Sends a snapshot in chunks to peers whose next entry has been compacted.</summary>
internal sealed class SnapshotSender(RaftState state, ProgressTable table)
{
    /// <summary>Resends an unacknowledged chunk after an election timeout.</summary>
    public void Tick(ReplicationProgress progress)
    {
        if (progress.Cursor is not { Awaits: SnapshotAwaits.Reply } cursor)
            return;
        var age = cursor.Age + 1;
        progress.Cursor = age < state.Options.ElectionTicks
            ? cursor with { Age = age }
            : cursor with { Age = 0, Awaits = SnapshotAwaits.Nothing };
    }

    /// <summary>A started transfer finishes with its snapshot, if still readable, even when a newer one exists: a slow
    /// peer would otherwise restart forever. Until a chunk has arrived, it switches to the latest snapshot.</summary>
    public void RequestNextChunk(ReplicationProgress progress)
    {
        if (progress.Cursor is not { } cursor || cursor is { Offset: 0, Awaits: SnapshotAwaits.Nothing })
        {
            if (state.IsSnapshotLost)
                return;
            cursor = new SnapshotCursor(state.Snapshot, 0, SnapshotAwaits.Nothing);
        }
        if (cursor.Awaits == SnapshotAwaits.Nothing)
        {
            state.Outbox.RequestChunk(new SnapshotRead(
                progress.Id, cursor.Position, cursor.Offset, state.Options.SnapshotChunkBytes));
            cursor = cursor with { Awaits = SnapshotAwaits.Read };
        }
        progress.Cursor = cursor;
    }

    /// <summary>The first entry to keep, so that no active peer that is catching up needs another snapshot.</summary>
    public ulong KeepFrom(ulong index)
    {
        foreach (var progress in table.Members)
        {
            if (progress.TicksSinceReply < state.Options.ElectionTicks && LastIndexOf(progress) is { } last)
                index = Math.Min(index, Math.Max(last, state.Log.Base.Index) + 1);
        }
        return index;
    }

    public void Send(SnapshotRead read, ReadOnlyMemory<byte> bytes, long total, Membership membership)
    {
        if (PeerAwaiting(read) is not { } progress)
            return;
        progress.Cursor = progress.Cursor!.Value with { Awaits = SnapshotAwaits.Reply, Age = 0 };
        state.Outbox.Send(new Message.SnapshotChunk(
            state.Self, read.To, state.Term, read.Position, read.Offset, total, bytes) { Membership = membership });
    }

    /// <summary>Restarts a transfer whose snapshot is unreadable.</summary>
    /// <returns>false if that is this leader's newest snapshot</returns>
    public bool TryRestart(SnapshotRead read)
    {
        if (PeerAwaiting(read) is not { } progress)
            return true;
        progress.Cursor = null;
        return read.Position != state.Snapshot;
    }

    public static void OnChunkStored(ReplicationProgress progress, Message.SnapshotReply reply)
    {
        if (progress.Cursor is { Awaits: SnapshotAwaits.Reply } cursor && reply.Position == cursor.Position
            && reply.Next != cursor.Offset && reply.Next >= 0)
        {
            progress.Cursor = new SnapshotCursor(cursor.Position, reply.Next, SnapshotAwaits.Nothing);
            progress.TicksWithoutProgress = 0;
        }
    }

    /// <summary>The last index that the peer has or will have; null if its snapshot is not chosen yet.</summary>
    private static ulong? LastIndexOf(ReplicationProgress progress) =>
        progress.NeedsSnapshot ? progress.Cursor?.Position.Index : progress.Next - 1;

    private ReplicationProgress? PeerAwaiting(SnapshotRead read) =>
        table.Find(read.To) is { Cursor: { Awaits: SnapshotAwaits.Read } cursor } progress
            && cursor.Position == read.Position && cursor.Offset == read.Offset ? progress : null;
}
