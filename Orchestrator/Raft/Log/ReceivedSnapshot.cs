using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>A snapshot that is being received from the leader, collected in a file beside the log.</summary>
/// <remarks>
/// <see cref="SealedHeader"/> whose number is the index, then <see cref="ReceivedChunk"/>s in order. Damaged chunks are
/// truncated and received again. The complete snapshot is rewritten as a <see cref="SnapshotFile"/>.
/// </remarks>
internal sealed class ReceivedSnapshot : IDisposable
{
    private readonly LogHome _home;
    private readonly string _path;
    private readonly DiskFile _file;
    private readonly RecordCipher _cipher;
    private long _end;

    private ReceivedSnapshot(LogHome home, DiskFile file, SealedHeader header)
    {
        _home = home;
        _path = file.Path;
        _file = file;
        _cipher = RecordCipher.ForWriting(header.Cipher(home.Keys, file.Path), home.Keys.Random);
        _end = SealedHeader.Size;
        KeyId = header.KeyId;
    }

    public required LogPosition Position { get; init; }

    /// <summary>Bytes of the whole snapshot.</summary>
    public required long Total { get; init; }

    /// <summary>Bytes that are durable here.</summary>
    public long Length { get; private set; }

    public ulong KeyId { get; }

    /// <summary>Starts a new file, replacing any for the same index.</summary>
    public static ReceivedSnapshot Begin(LogHome home, Message.SnapshotChunk chunk)
    {
        var path = DataFiles.Receive(home.Directory, chunk.Position.Index);
        home.Disk.Delete(path);
        var header = SealedHeader.Make(FileHeader.Received, chunk.Position.Index, home.Keys);
        var received = new ReceivedSnapshot(home, home.Disk.Create(path), header)
        {
            Position = chunk.Position, Total = chunk.Total,
        };
        home.Disk.Write(received._file, 0, header.Bytes.Span);
        home.Disk.FlushDirectory(home.Directory);
        return received;
    }

    /// <summary>Reopens a partial snapshot from before a restart, and deletes obsolete ones.</summary>
    /// <param name="newest">the index of the latest installed snapshot</param>
    public static ReceivedSnapshot? Recover(LogHome home, ulong newest)
    {
        ReceivedSnapshot? found = null;
        foreach (var index in DataFiles.Indexes(home.Directory, DataFiles.ReceiveSuffix).Reverse())
        {
            found ??= index > newest ? Reopen(home, index) : null;
            if (found?.Position.Index != index)
                home.Disk.Delete(DataFiles.Receive(home.Directory, index));
        }
        return found;
    }

    /// <summary>Returns when the chunk is durable.</summary>
    public void Append(Message.SnapshotChunk chunk)
    {
        Invariant.Require(chunk.Position == Position && chunk.Total == Total, "one snapshot at a time");
        Invariant.Require(chunk.Offset == Length, "pieces of a snapshot come in order");
        var record = new byte[ReceivedChunk.Size(chunk.Bytes.Length)];
        new ReceivedChunk(Position.Term, Total, Length).Write(record, chunk.Bytes.Span, _cipher);
        _home.Disk.Write(_file, _end, record);
        _home.Disk.Flush(_file);
        _end += record.Length;
        Length += chunk.Bytes.Length;
    }

    /// <summary>The whole snapshot, checked.</summary>
    /// <exception cref="LogException">it is not intact; what was received is deleted</exception>
    public StoredSnapshot Complete()
    {
        if (Length == Total && Total <= Array.MaxLength && SnapshotContent.Parse(Read(), _path) is { } snapshot
            && snapshot.Position == Position)
            return snapshot;
        Delete();
        throw new LogException(LogFailure.Corrupt, $"the snapshot at index {Position.Index} that the leader sent is "
            + $"corrupt: checksum mismatch. {_path} was deleted; nothing else was changed. Restart the manager to "
            + "request the snapshot again. If that also fails, check the leader's disk.");
    }

    public void Delete()
    {
        Dispose();
        _home.Disk.Delete(_path);
    }

    public void Dispose()
    {
        _cipher.Dispose();
        _file.Dispose();
    }

    private static ReceivedSnapshot? Reopen(LogHome home, ulong index)
    {
        using var window = new FileWindow(DataFiles.Receive(home.Directory, index));
        var header = SealedHeader.Read(window.Peek(0, SealedHeader.Size), FileHeader.Received, window.Path);
        if (header?.Number != index || home.Keys.Lacks(header.KeyId))
            return null;
        using var cipher = new RecordCipher(header.Cipher(home.Keys, window.Path));
        var (at, length) = ((long)SealedHeader.Size, 0L);
        if (!ReceivedChunk.TryRead(window, ref at, cipher, out var piece))
            return null;
        var (end, first) = (at, piece.Chunk);
        do
        {
            end = at;
            length += piece.Bytes.Length;
        }
        while (ReceivedChunk.TryRead(window, ref at, cipher, out piece)
            && piece.Chunk == first with { Offset = length });
        var found = new ReceivedSnapshot(home, home.Disk.Open(window.Path), header)
        {
            Position = new LogPosition(index, first.Term), Total = first.Total,
        };
        found.CutTo(end, length);
        return found;
    }

    private byte[] Read()
    {
        var (content, filled) = (new byte[Total], 0);
        using var window = new FileWindow(_path);
        for (var at = (long)SealedHeader.Size; ReceivedChunk.TryRead(window, ref at, _cipher, out var piece);)
        {
            piece.Bytes.CopyTo(content, filled);
            filled += piece.Bytes.Length;
        }
        return content;
    }

    private void CutTo(long end, long length)
    {
        _home.Disk.SetLength(_file, end);
        _home.Disk.Flush(_file); // truncated data must not reappear under the next chunk after a crash
        _end = end;
        Length = length;
    }
}
