using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The segment at the end of the log, opened for appending.</summary>
internal sealed class SegmentWriter(LogEnv env, DiskFile file, EncryptedHeader header) : IDisposable
{
    private readonly DiskFile _file = file;
    private readonly RecordCipher _cipher =
        RecordCipher.ForWriting(header.Cipher(env.Keys, file.Path), env.Keys.Random);

    private long _length;

    public Segment Segment { get; } = new(header.Number, header.KeyId);

    /// <summary>The offset of the next record; all earlier bytes are durable.</summary>
    public long End { get; private set; }

    /// <summary>Returns when the segment and its header are durable.</summary>
    public static SegmentWriter Create(LogEnv env, ulong first)
    {
        var path = DataFiles.Segment(env.Directory, first);
        var header = EncryptedHeader.Create(FileHeader.Segment, first, env.Keys);
        var writer = new SegmentWriter(env, env.Disk.Create(path), header);
        env.Disk.Write(writer._file, 0, header.Bytes.Span);
        env.Disk.Flush(writer._file);
        env.Disk.FlushDirectory(env.Directory);
        writer.End = header.Bytes.Length;
        return writer;
    }

    /// <param name="end">the end of the last record to keep; the file is truncated there</param>
    public static SegmentWriter Reopen(LogEnv env, SegmentFile file, long end)
    {
        var writer = new SegmentWriter(env, env.Disk.Open(file.Window.Path), file.Header) { End = end };
        writer.Trim();
        return writer;
    }

    public void Encode(Span<byte> target, in LogEntry entry) => RecordFormat.Write(target, entry, End, _cipher);

    /// <summary>Returns when the records are durable.</summary>
    public void Append(ReadOnlySpan<byte> records)
    {
        if (End + records.Length > _length)
            SetLength(End + records.Length + env.ReserveBytes);
        env.Disk.Write(_file, End, records);
        env.Disk.Flush(_file);
        End += records.Length;
    }

    /// <summary>Writes existing bytes again, so that the next flush includes them.</summary>
    public void Rewrite(long offset, ReadOnlySpan<byte> bytes) => env.Disk.Write(_file, offset, bytes);

    public void Flush() => env.Disk.Flush(_file);

    public void Trim() => SetLength(End);

    public void Dispose()
    {
        _cipher.Dispose();
        _file.Dispose();
    }

    private void SetLength(long length)
    {
        env.Disk.SetLength(_file, length);
        _length = length;
    }
}
