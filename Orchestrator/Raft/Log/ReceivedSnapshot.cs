using Orchestrator.Core.Primitives;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>A snapshot that is arriving from the leader, collected beside the log until it is rewritten as a
/// <see cref="SnapshotFile"/>. Damaged chunks are truncated and received again.</summary>
/// <remarks>Layout: an <see cref="EncryptedHeader"/> with its index, then <see cref="ReceivedChunk"/>s in
/// order.</remarks>
public sealed class ReceivedSnapshot : IDisposable
{
    private readonly LogEnv _env;
    private readonly DiskFile _file;
    private readonly RecordCipher _cipher;
    private long _end;

    private ReceivedSnapshot(LogEnv env, DiskFile file, EncryptedHeader header, LogPosition position, long total)
    {
        _env = env;
        _file = file;
        _cipher = RecordCipher.ForWriting(header.Cipher(env.Keys, file.Path), env.Keys.Random);
        _end = EncryptedHeader.Size;
        KeyId = header.KeyId;
        Position = position;
        Total = total;
    }

    public LogPosition Position { get; }

    /// <summary>Bytes of the whole snapshot.</summary>
    public long Total { get; }

    /// <summary>Bytes that are durable here.</summary>
    public long Length { get; private set; }

    public ulong KeyId { get; }

    /// <summary>Starts a new file, replacing any for the same index.</summary>
    internal static ReceivedSnapshot Begin(LogEnv env, Message.SnapshotChunk chunk)
    {
        var path = DataFiles.Receive(env.Directory, chunk.Position.Index);
        env.Disk.Delete(path);
        var header = EncryptedHeader.Create(FileHeader.Received, chunk.Position.Index, env.Keys);
        var received = new ReceivedSnapshot(env, env.Disk.Create(path), header, chunk.Position, chunk.Total);
        env.Disk.Write(received._file, 0, header.Bytes.Span);
        env.Disk.FlushDirectory(env.Directory);
        return received;
    }

    /// <summary>Reopens a partial snapshot from before a restart, and deletes obsolete ones.</summary>
    /// <param name="newest">the index of the latest installed snapshot</param>
    public static ReceivedSnapshot? Recover(LogEnv env, ulong newest)
    {
        ReceivedSnapshot? found = null;
        foreach (var index in DataFiles.Indexes(env.Directory, DataFiles.ReceiveSuffix).Reverse())
        {
            found ??= index > newest ? Reopen(env, index) : null;
            if (found?.Position.Index != index)
                env.Disk.Delete(DataFiles.Receive(env.Directory, index));
        }
        return found;
    }

    /// <summary>Returns when the chunk is durable.</summary>
    internal void Append(Message.SnapshotChunk chunk)
    {
        Invariant.Require(chunk.Position == Position && chunk.Total == Total, "one snapshot at a time");
        Invariant.Require(chunk.Offset == Length, "pieces of a snapshot come in order");
        var record = new byte[ReceivedChunk.Size(chunk.Bytes.Length)];
        new ReceivedChunk(Position.Term, Total, Length).Write(record, chunk.Bytes.Span, _cipher);
        _env.Disk.Write(_file, _end, record);
        _env.Disk.Flush(_file);
        _end += record.Length;
        Length += chunk.Bytes.Length;
    }

    /// <exception cref="LogException">the snapshot is corrupt; the received file is deleted</exception>
    internal StoredSnapshot Complete()
    {
        if (Length == Total && Total <= Array.MaxLength && SnapshotContent.Parse(Read(), _file.Path) is { } snapshot
            && snapshot.Position == Position)
            return snapshot;
        Delete();
        throw new LogException(LogFailure.Corrupt, $"the snapshot at index {Position.Index} that the leader sent is "
            + $"corrupt: checksum mismatch. {_file.Path} was deleted; nothing else was changed. Restart the manager to "
            + "request the snapshot again. If that also fails, check the leader's disk.");
    }

    public void Delete()
    {
        Dispose();
        _env.Disk.Delete(_file.Path);
    }

    public void Dispose()
    {
        _cipher.Dispose();
        _file.Dispose();
    }

    private static ReceivedSnapshot? Reopen(LogEnv env, ulong index)
    {
        using var window = new FileWindow(DataFiles.Receive(env.Directory, index));
        var header = EncryptedHeader.Read(window.Peek(0, EncryptedHeader.Size), FileHeader.Received, window.Path);
        if (header?.Number != index || env.Keys.Lacks(header.KeyId))
            return null;
        using var cipher = new RecordCipher(header.Cipher(env.Keys, window.Path));
        var (at, length) = ((long)EncryptedHeader.Size, 0L);
        if (!ReceivedChunk.TryRead(window, ref at, cipher, out var next))
            return null;
        // Keep the intact chunks that continue the first one without a gap, and truncate the rest.
        var (end, first) = (at, next.Chunk);
        do
        {
            end = at;
            length += next.Bytes.Length;
        }
        while (ReceivedChunk.TryRead(window, ref at, cipher, out next)
            && next.Chunk == first with { Offset = length });
        var position = new LogPosition(index, first.Term);
        var found = new ReceivedSnapshot(env, env.Disk.Open(window.Path), header, position, first.Total);
        found.Truncate(end, length);
        return found;
    }

    private byte[] Read()
    {
        var (content, filled) = (new byte[Total], 0);
        using var window = new FileWindow(_file.Path);
        for (var at = (long)EncryptedHeader.Size; ReceivedChunk.TryRead(window, ref at, _cipher, out var next);)
        {
            next.Bytes.CopyTo(content, filled);
            filled += next.Bytes.Length;
        }
        return content;
    }

    private void Truncate(long end, long length)
    {
        _env.Disk.SetLength(_file, end);
        _env.Disk.Flush(_file); // truncated data must not reappear under the next chunk after a crash
        _end = end;
        Length = length;
    }
}
