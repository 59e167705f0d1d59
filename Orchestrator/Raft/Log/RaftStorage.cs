using System.Buffers;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>One member's persistent storage: hard state, log, snapshots and keys. The calls block.</summary>
/// <remarks>Single-threaded, except that a second thread may call <see cref="WriteSnapshot"/> and a third
/// <see cref="ReadChunk"/> concurrently. After an exception from any call except <see cref="ReadChunk"/>, nothing may
/// be acknowledged any more, and the process must exit.</remarks>
public sealed class RaftStorage(StorageContext context) : IDisposable
{
    private readonly SnapshotReads _reads = new(context.Env);
    private ReceivedSnapshot? _received = context.Received;
    private bool _failed; // set during each write, so that it stays set if the write throws

    public StoredMember Member { get; private set; } = context.Member;

    /// <summary>The index of the oldest entry on disk; <see cref="LastIndex"/> + 1 if the log is empty.</summary>
    public ulong FirstIndex => context.Log.FirstIndex;

    public ulong LastIndex => context.Log.LastIndex;

    /// <summary>Whether a file may still be encrypted with a key from before the last key rotation.</summary>
    /// <remarks>Two more snapshots with <see cref="RemoveThrough"/> and one new entry remove all such files.</remarks>
    public bool HasOldKeys => Keys.HasOld;

    public LogKeys Keys => context.Env.Keys;

    /// <summary>Whether the directory contains member state, which then determines the member's identity.</summary>
    public static bool HasMemberState(string directory) =>
        Directory.Exists(directory)
        && (File.Exists(Path.Combine(directory, DataFiles.HardState))
            || DataFiles.Indexes(directory, DataFiles.SegmentSuffix) is not []
            || DataFiles.Indexes(directory, DataFiles.SnapshotSuffix) is not []);

    /// <summary>Locks the directory and loads hard state, keys, snapshot and log, with crash recovery.</summary>
    /// <param name="random">a cryptographically secure random source</param>
    /// <exception cref="LogException">the directory cannot be used; no significant data was changed</exception>
    internal static OpenedStorage Open(
        RaftStorageOptions options, ILogDisk disk, Action<Span<byte>> random, ILogger logger) =>
        new StorageOpener(options, disk, random).Run(logger);

    /// <summary>Creates a directory whose log starts after the snapshot, for a restore or a new group.</summary>
    /// <exception cref="LogException">the disk fails, or the directory is not empty</exception>
    internal static void Create(
        RaftStorageOptions options, StoredSnapshot snapshot, ILogDisk disk, Action<Span<byte>> random) =>
        new StorageOpener(options, disk, random).Create(snapshot);

    /// <summary>Durably stores a batch of snapshot data, hard state and log entries, like etcd's Ready.</summary>
    /// <returns>the installed snapshot, if any, from which the state machine must be restored</returns>
    /// <exception cref="LogException">no part of the batch may be acknowledged, now or later</exception>
    internal StoredSnapshot? Save(Flush flush)
    {
        BeginWrite();
        var installed = flush.Chunk is { } chunk ? Receive(chunk, isLast: flush.Installs) : null;
        if (flush.HardState is { } hardState)
            SaveHardState(hardState);
        if (!flush.Entries.IsEmpty)
            Append(flush.Entries);
        _failed = false;
        return installed;
    }

    /// <summary>Returns when the snapshot is durable. The newest two are kept; an older one is not written.</summary>
    /// <returns>the last index that recovery no longer needs, for compaction by <see cref="RemoveThrough"/></returns>
    internal ulong WriteSnapshot(LogPosition position, StreamedContent content)
    {
        context.Snapshots.Write(position, content);
        return context.Snapshots.CompactIndex;
    }

    /// <summary>Reads a snapshot chunk to send to a peer; null if the snapshot no longer exists.</summary>
    /// <exception cref="LogException">the snapshot is unreadable; the storage remains usable</exception>
    internal ChunkData? ReadChunk(LogPosition position, long offset, int maxBytes) =>
        _reads.Read(position, offset, maxBytes);

    /// <summary>How many bytes of an incoming snapshot are on disk, including those from before a restart.</summary>
    public long ReceivedSoFar(LogPosition position) => _received?.Position == position ? _received.Length : 0;

    /// <summary>Compacts the log: deletes segments with no entry above the index, unless recovery needs them.</summary>
    public void RemoveThrough(ulong index)
    {
        BeginWrite();
        context.Log.RemoveThrough(Math.Min(index, context.Snapshots.CompactIndex));
        DropUnusedKeys();
        _failed = false;
    }

    /// <summary>Switches to a new key, and returns when it is durable. See <see cref="HasOldKeys"/>.</summary>
    public void Rotate()
    {
        BeginWrite();
        Keys.Rotate();
        _failed = false;
    }

    /// <summary>Implements force-new-cluster: starts a new group from a snapshot of the state at the last index plus
    /// one. Only <see cref="Dispose"/> may follow.</summary>
    /// <remarks>Replacing the hard state file is the commit point: until then, the new snapshot is ignored. The next
    /// <see cref="Open"/> finds either the old or the new group, and deletes the other group's files.</remarks>
    /// <param name="member">has a new incarnation (Raft cluster ID), which tells the two groups' files apart</param>
    /// <param name="state">writes the state after all log entries, plus one further entry, were applied</param>
    public void ForceNewGroup(NewMember member, Action<IBufferWriter<byte>> state)
    {
        BeginWrite(); // never reset: the open files belong to the old group
        Invariant.Require(member.Initial.Incarnation != Member.Initial.Incarnation, "another group");
        _received?.Delete(); // a snapshot that was being received is the old group's
        var position = new LogPosition(LastIndex + 1, Member.HardState.Term + 1);
        SnapshotFile.Write(context.Env, position.Index, SnapshotContent.Of(position, member.Initial, state));
        context.MemberFile.Save(new StoredMember
        {
            Id = member.Id,
            Node = Member.Node,
            HardState = new HardState(position.Term, MemberId.None),
            Initial = member.Initial,
        });
    }

    public void Dispose()
    {
        _reads.Dispose();
        _received?.Dispose();
        context.Log.Dispose();
        context.Lock.Dispose();
    }

    private void BeginWrite()
    {
        Invariant.Require(!_failed, "the storage has failed before and takes nothing more");
        _failed = true;
    }

    private StoredSnapshot? Receive(Message.SnapshotChunk chunk, bool isLast)
    {
        if (_received?.Position != chunk.Position || chunk.Offset == 0)
        {
            _received?.Delete();
            _received = ReceivedSnapshot.Begin(context.Env, chunk);
        }
        _received.Append(chunk);
        return isLast ? Install(_received) : null;
    }

    private StoredSnapshot Install(ReceivedSnapshot received)
    {
        Invariant.Require(received.Position.Index > context.Snapshots.Newest, "a snapshot replaces older ones");
        var snapshot = received.Complete();
        context.Snapshots.Write(snapshot.Position, SnapshotFiles.Content(snapshot));
        context.Log.StartAfterSnapshot(snapshot.Position);
        received.Delete();
        _received = null;
        DropUnusedKeys();
        return snapshot;
    }

    private void SaveHardState(HardState hardState)
    {
        Invariant.Require(hardState.Term >= Member.HardState.Term, "terms never fall");
        var member = Member with { HardState = hardState };
        context.MemberFile.Save(member);
        Member = member;
    }

    private void Append(ImmutableArray<LogEntry> entries)
    {
        // Entries that a snapshot covers are committed, so they must never be truncated.
        Invariant.Require(entries[0].Index > context.Snapshots.Newest, "what a snapshot stands for is never cut");
        context.Log.Append(entries);
    }

    private void DropUnusedKeys()
    {
        if (!HasOldKeys)
            return;
        if (_received is { } received && received.Position.Index <= context.Snapshots.Newest)
        {
            received.Delete(); // a newer snapshot has superseded it, and it would keep its key in use
            _received = null;
        }
        context.Snapshots.WithKeyIds(snapshotKeyIds => Keys.Retain(
            snapshotKeyIds.Concat(context.Log.KeyIds).Append(_received?.KeyId ?? 0).ToHashSet()));
    }
}

/// <param name="Snapshot">the initial state of the state machine; null for an empty one</param>
internal sealed record OpenedStorage(RaftStorage Storage, RecoveredState State, StoredSnapshot? Snapshot);
