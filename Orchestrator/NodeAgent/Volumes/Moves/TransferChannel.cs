using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>
/// Sends and receives the frames of a volume transfer, and exposes the data frames as a byte stream. Calls block, so
/// only the transfer's own thread may use it; that thread blocks in file system calls anyway. Writes are
/// double-buffered: one batch of frames is sent while the thread fills the next.
/// </summary>
internal sealed class TransferChannel(Stream stream, TimeProvider clock, CancellationToken ct) : ForwardStream
{
    /// <summary>Fits in one chunk of a <see cref="NodeStream"/>.</summary>
    private const int BatchBytes = 4 * VolumeTransferFrame.MaxDataBytes;

    /// <summary>Longer than any timeout of the manager, which normally ends a stalled transfer.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromHours(2);

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Keep-alives stop after this time, so that the manager detects a hung system call as a stall.</summary>
    private static readonly TimeSpan KeepAliveLimit = TimeSpan.FromMinutes(30);

    private readonly byte[] _writeBuffer = new byte[VolumeTransferFrame.MaxDataBytes];
    private readonly TransferFrameReader _frames = new(stream);
    private FrameBatch _batch = new();
    private FrameBatch _batchInFlight = new();
    private Task _pendingWrite = Task.CompletedTask;
    private int _bufferedBytes;
    private ReadOnlyMemory<byte> _unread;
    private long _reportedAt;

    public BinaryReader Reader => field ??= new(this);

    public BinaryWriter Writer => field ??= new(this);

    /// <summary>Sends the frame at once, possibly ahead of written data that has not been flushed.</summary>
    public void Send(VolumeTransferFrame frame) => Wait(SendAsync(frame));

    public async Task SendAsync(VolumeTransferFrame frame)
    {
        _batch.Add(frame);
        await _pendingWrite;
        BeginWrite();
        await _pendingWrite;
    }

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

    public VolumeTransferFrame Receive() => Wait(_frames.ReadAsync(ct));

    public T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.GetAwaiter().GetResult();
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
            var count = Math.Min(buffer.Length, _writeBuffer.Length - _bufferedBytes);
            buffer[..count].CopyTo(_writeBuffer.AsSpan(_bufferedBytes));
            buffer = buffer[count..];
            _bufferedBytes += count;
            if (_bufferedBytes == _writeBuffer.Length)
                EndDataFrame();
            if (_batch.Length < BatchBytes)
                continue;
            Wait(_pendingWrite);
            BeginWrite();
        }
    }

    public override void Flush()
    {
        EndDataFrame();
        Wait(_pendingWrite);
        BeginWrite();
        Wait(_pendingWrite);
    }

    private async Task KeepAliveAsync(PeriodicTimer timer)
    {
        var start = clock.GetTimestamp();
        while (await timer.WaitForNextTickAsync(ct) && clock.GetElapsedTime(start) < KeepAliveLimit)
            await SendAsync(new() { Kind = VolumeFrameKind.Progress });
    }

    private void EndDataFrame()
    {
        if (_bufferedBytes > 0)
            _batch.Add(new VolumeTransferFrame { Data = _writeBuffer.AsMemory(0, _bufferedBytes) });
        _bufferedBytes = 0;
    }

    /// <summary>Swaps the two batches and sends the filled one. The previous write must have ended.</summary>
    private void BeginWrite()
    {
        (_batch, _batchInFlight) = (_batchInFlight, _batch);
        _batch.Clear(maxKeptBufferBytes: int.MaxValue);
        _pendingWrite = stream.WriteAsync(_batchInFlight.Written, ct).AsTask();
    }

    private void Wait(Task task)
    {
        if (!task.IsCompleted)
        {
            task = task.WaitAsync(StallTimeout, clock, ct);
            // Task.Wait spins and yields before it blocks, which costs whole time slices on a busy host.
            using var ended = new ManualResetEventSlim(initialState: false, spinCount: 0);
            task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(ended.Set);
            ended.Wait(CancellationToken.None);
        }
        try
        {
            task.GetAwaiter().GetResult();
        }
        catch (TimeoutException e)
        {
            throw new OperationCanceledException("the volume transfer has stalled", e);
        }
    }
}
