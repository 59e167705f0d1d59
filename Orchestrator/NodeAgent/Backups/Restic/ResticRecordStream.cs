namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>Limits the size of each line or JSON value of restic's output, which the repository controls.</summary>
internal sealed class ResticRecordStream(Stream output) : Stream
{
    public const int MaxBytes = 4 << 20;

    private long _bytes;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="ResticException">a line is too long</exception>
    public static async Task ReadLinesAsync(Stream output, Action<string> take, CancellationToken ct)
    {
        await using var records = new ResticRecordStream(output);
        using var reader = new StreamReader(records);
        while (await reader.ReadLineAsync(ct) is { } line)
        {
            records.EndRecord();
            take(line);
        }
    }

    public void EndRecord() => _bytes = 0;

    public override async ValueTask<int> ReadAsync(
        Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Counted(await output.ReadAsync(buffer, cancellationToken));

    public override int Read(byte[] buffer, int offset, int count) => Counted(output.Read(buffer, offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int Counted(int count) => (_bytes += count) <= MaxBytes
        ? count
        : throw new ResticException($"restic wrote a message of over {MaxBytes >> 20} MiB: run restic check");
}
