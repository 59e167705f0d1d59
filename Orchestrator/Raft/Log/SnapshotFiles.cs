using System.Buffers;
using Microsoft.Extensions.Logging;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The newest two snapshots, in the log's directory. Thread-safe: a call waits while another writes.</summary>
public sealed partial class SnapshotFiles(LogEnv env)
{
    private const int Kept = 2;

    private readonly ILogger _logger = env.Logger;
    private readonly Lock _lock = new();
    private ulong _newest;

    /// <summary>Index of the newest durable snapshot, 0 when there is none.</summary>
    public ulong Newest => Volatile.Read(ref _newest);

    /// <summary>The last log index that recovery does not need: the older snapshot's index, or 0.</summary>
    public ulong CompactIndex => Indexes() is [.., var older, _] ? older : 0;

    /// <summary>The newest snapshot that can be read, and which newer ones cannot.</summary>
    /// <param name="initial">identifies the Raft group; snapshots of other groups are ignored</param>
    internal LoadedSnapshot Load(Membership initial)
    {
        var damaged = ImmutableArray.CreateBuilder<ulong>();
        foreach (var index in Indexes().Reverse().Where(index => !IsOfOtherGroup(index, initial)))
        {
            if (SnapshotFile.Load(env, index) is { } snapshot)
            {
                _newest = index;
                return new LoadedSnapshot(snapshot, damaged.ToImmutable());
            }
            LogDamaged(DataFiles.Snapshot(env.Directory, index));
            damaged.Add(index);
        }
        return new LoadedSnapshot(null, damaged.ToImmutable());
    }

    /// <summary>Quarantines damaged snapshots. Call only after the log has been verified to cover them.</summary>
    public void QuarantineDamaged(ImmutableArray<ulong> damaged)
    {
        foreach (var path in damaged.Select(index => DataFiles.Snapshot(env.Directory, index)))
            env.Disk.Rename(path, path + DataFiles.DamagedSuffix);
        if (!damaged.IsEmpty)
            env.Disk.FlushDirectory(env.Directory);
    }

    /// <summary>Deletes superseded snapshots whose encryption key is gone. Older directories may have them.</summary>
    public void DropKeyless()
    {
        var older = Indexes().Where(index => index < Newest).Select(index => DataFiles.Snapshot(env.Directory, index));
        foreach (var path in older.Where(path => env.Keys.Lacks(SnapshotFile.KeyId(path))))
        {
            LogKeyless(path);
            env.Disk.Delete(path);
        }
    }

    /// <summary>Deletes the snapshots of another Raft group, left by a complete or partial forced recovery.</summary>
    public void DropOtherGroups(Membership initial)
    {
        foreach (var index in Indexes().Where(index => IsOfOtherGroup(index, initial)))
        {
            LogForeign(DataFiles.Snapshot(env.Directory, index));
            env.Disk.Delete(DataFiles.Snapshot(env.Directory, index));
            env.Disk.FlushDirectory(env.Directory);
        }
    }

    /// <summary>Writes durably, unless a newer snapshot exists, then deletes all but the last two.</summary>
    internal void Write(LogPosition position, StreamedContent content)
    {
        lock (_lock)
        {
            if (position.Index < Newest)
                return;
            SnapshotFile.Write(env, position.Index, content);
            Volatile.Write(ref _newest, position.Index);
            foreach (var old in Indexes().SkipLast(Kept))
                env.Disk.Delete(DataFiles.Snapshot(env.Directory, old));
        }
    }

    /// <summary>Runs the action with the key ids of all snapshots, while none is being written.</summary>
    public void WithKeyIds(Action<IEnumerable<ulong>> action)
    {
        lock (_lock)
            action(Indexes().Select(index => SnapshotFile.KeyId(DataFiles.Snapshot(env.Directory, index))));
    }

    internal static StreamedContent Content(StoredSnapshot snapshot) =>
        SnapshotContent.Of(snapshot.Position, snapshot.Membership, output => output.Write(snapshot.State.Span));

    private bool IsOfOtherGroup(ulong index, Membership initial)
    {
        using var reader = SnapshotFile.OpenContent(env, DataFiles.Snapshot(env.Directory, index));
        return reader is not null && SnapshotContent.ReadMembership(reader) is { } members
            && members.Incarnation != initial.Incarnation;
    }

    private ImmutableArray<ulong> Indexes() => DataFiles.Indexes(env.Directory, DataFiles.SnapshotSuffix);

    [LoggerMessage(LogLevel.Error, "the snapshot {Path} is damaged; using the previous snapshot and the log instead")]
    private partial void LogDamaged(string path);

    [LoggerMessage(LogLevel.Warning, "deleted the snapshot {Path}, which belongs to a different Raft group")]
    private partial void LogForeign(string path);

    [LoggerMessage(LogLevel.Warning, "the snapshot {Path} is superseded and its key was rotated out: deleted")]
    private partial void LogKeyless(string path);
}

/// <param name="Snapshot">null when none can be read</param>
/// <param name="Damaged">indexes of newer snapshots that cannot be read, newest first</param>
internal sealed record LoadedSnapshot(StoredSnapshot? Snapshot, ImmutableArray<ulong> Damaged)
{
    public LogStart Start => new(Snapshot?.Position ?? default, Damaged.IsEmpty ? 0 : Damaged[0]);
}
