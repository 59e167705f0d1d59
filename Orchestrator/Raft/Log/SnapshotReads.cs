using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Reads snapshot chunks for peers. A deleted file stays open, so that its transfers can finish.</summary>
internal sealed class SnapshotReads(LogEnv env) : IDisposable
{
    /// <summary>Each open file may pin the disk space of a deleted one. The least recently read is closed.</summary>
    private const int MaxOpen = 4;

    private readonly Lock _lock = new();

    /// <summary>Least recently read first.</summary>
    private readonly List<OpenSnapshot> _open = [];

    /// <summary>Null when there is no such snapshot.</summary>
    /// <exception cref="LogException">it is damaged</exception>
    public ChunkData? Read(LogPosition position, long offset, int max)
    {
        lock (_lock)
        {
            var snapshot = _open.Find(open => open.Index == position.Index) ?? Open(position.Index);
            if (snapshot is null)
                return null;
            _open.Remove(snapshot);
            _open.Add(snapshot);
            var reader = snapshot.Reader;
            if (offset < 0 || offset > reader.Length)
                return null;
            var bytes = new byte[Math.Min(max, reader.Length - offset)];
            if (reader.TryRead(offset, bytes))
                return new ChunkData(bytes, reader.Length, snapshot.Membership);
            Close(snapshot); // a new file may replace it
            throw Damaged(DataFiles.Snapshot(env.Directory, position.Index));
        }
    }

    public void Dispose()
    {
        foreach (var snapshot in _open)
            snapshot.Reader.Dispose();
    }

    private OpenSnapshot? Open(ulong index)
    {
        var path = DataFiles.Snapshot(env.Directory, index);
        if (!File.Exists(path))
            return null;
        if (_open.Count == MaxOpen)
            Close(_open[0]);
        var reader = SnapshotFile.OpenContent(env, path) ?? throw Damaged(path);
        if (SnapshotContent.ReadMembership(reader) is { } membership)
            return new OpenSnapshot(index, reader, membership);
        reader.Dispose();
        throw Damaged(path);
    }

    private void Close(OpenSnapshot snapshot)
    {
        _open.Remove(snapshot);
        snapshot.Reader.Dispose();
    }

    private static LogException Damaged(string path) => new(LogFailure.Corrupt, $"the snapshot {path} cannot be read: "
        + "it was corrupted on disk. It is not sent to other managers. Check the disk.");

    private sealed record OpenSnapshot(ulong Index, DecryptingReader Reader, Membership Membership);
}

/// <param name="Total">bytes of the whole snapshot</param>
/// <param name="Membership">as of the snapshot</param>
internal sealed record ChunkData(ReadOnlyMemory<byte> Bytes, long Total, Membership Membership);
