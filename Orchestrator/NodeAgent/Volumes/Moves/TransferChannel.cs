using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>
/// The frames of a volume transfer, with the data frames as a byte stream. It blocks, and so is used only by the
/// transfer's own thread, which blocks in file system calls anyway.
/// </summary>
internal sealed class TransferChannel(Stream stream, TimeProvider clock, CancellationToken ct) : Stream
{
    /// <summary>Longer than any limit of the manager, which normally ends a stalled transfer.</summary>
    private static readonly TimeSpan StallLimit = TimeSpan.FromHours(2);

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A call that blocks for longer has hung, and must count as a stall.</summary>
    private static readonly TimeSpan KeepAliveLimit = TimeSpan.FromMinutes(30);

    private readonly byte[] _unsent = new byte[VolumeTransferFrame.MaxDataBytes];
    private int _unsentLength;
    private ReadOnlyMemory<byte> _unread;
    private long _reportedAt;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public BinaryReader Reader => field ??= new(this);

    public BinaryWriter Writer => field ??= new(this);

    /// <summary>Overtakes data that was not flushed.</summary>
    public void Send(VolumeTransferFrame frame) => Wait(SendAsync(frame));

    /// <summary>Shows the manager that the step has not stalled. Throws if the attempt has ended.</summary>
    public void ReportProgress(long bytes)
    {
        ct.ThrowIfCancellationRequested();
        if (clock.GetElapsedTime(_reportedAt) < ProgressInterval)
            return;
        _reportedAt = clock.GetTimestamp();
        Send(new() { Kind = VolumeFrameKind.Progress, Bytes = bytes });
    }

    /// <summary>Reports progress during a blocking call, which must not use this channel.</summary>
    public void KeepAliveDuring(Action call)
    {
        using var timer = new PeriodicTimer(ProgressInterval, clock);
        var reports = KeepAliveAsync(timer);
        try
        {
            call();
        }
        finally
        {
            timer.Dispose();
            Wait(reports);
        }
    }

    public VolumeTransferFrame Receive() => Wait(FrameStream.ReadFrameAsync<VolumeTransferFrame>(
        stream, VolumeTransferFrame.MaxBytes, ct).AsTask()) ?? throw new EndOfStreamException();

    public T Wait<T>(Task<T> task)
    {
        try
        {
            return task.WaitAsync(StallLimit, clock, ct).GetAwaiter().GetResult();
        }
        catch (TimeoutException e)
        {
            throw new OperationCanceledException("the volume transfer has stalled", e);
        }
    }

    public override int Read(Span<byte> buffer)
    {
        while (_unread.IsEmpty && !buffer.IsEmpty)
            _unread = Receive() is { Kind: VolumeFrameKind.Data } frame
                ? frame.Data
                : throw new InvalidDataException("a command arrived in place of data");
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            var count = Math.Min(buffer.Length, _unsent.Length - _unsentLength);
            buffer[..count].CopyTo(_unsent.AsSpan(_unsentLength));
            buffer = buffer[count..];
            if ((_unsentLength += count) == _unsent.Length)
                Flush();
        }
    }

    public override void Flush()
    {
        var length = _unsentLength;
        _unsentLength = 0;
        if (length > 0)
            Send(new VolumeTransferFrame { Data = _unsent.AsMemory(0, length) });
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private async Task<bool> KeepAliveAsync(PeriodicTimer timer)
    {
        var start = clock.GetTimestamp();
        while (await timer.WaitForNextTickAsync(ct) && clock.GetElapsedTime(start) < KeepAliveLimit)
            await SendAsync(new() { Kind = VolumeFrameKind.Progress });
        return true;
    }

    private async Task<bool> SendAsync(VolumeTransferFrame frame)
    {
        await FrameStream.WriteFrameAsync(stream, frame, ct);
        return true;
    }
}
