using System.Buffers;
using System.Buffers.Binary;
using System.Net.WebSockets;
using System.Threading.Channels;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>
/// One end of the protocol between a client and a task's node. One reader and one sender of ordered frames may use it
/// at the same time; any number of callers may send signals and sizes.
/// </summary>
/// <remarks>
/// Flow control uses credit: a sender has at most <see cref="WindowBytes"/> of unconsumed frames outstanding, so both
/// ends can always read their transport. Signals and a lost connection are therefore noticed even behind unread input.
/// </remarks>
public sealed class TaskChannel : IAsyncDisposable
{
    public const int WindowBytes = 1024 * 1024;

    /// <summary>The size of a bulk write: one chunk of a node stream, and a quarter of the window.</summary>
    public const int BulkBytes = (256 * 1024) - 16;

    private const int MaxQueuedControls = 64;

    private readonly Stream _input;
    private readonly Stream _output;
    private readonly CancellationTokenSource _lifetime;
    private readonly CancellationTokenSource _ended = new();
    private readonly SemaphoreSlim _writing = new(1);
    private readonly SemaphoreSlim _granted = new(0); // wakes the sender when the peer returns credit
    private readonly Channel<(TaskFrame Frame, byte[] Buffer)> _ordered =
        Channel.CreateUnbounded<(TaskFrame, byte[])>();
    private readonly Channel<TaskFrame> _controls = Channel.CreateBounded<TaskFrame>(
        new BoundedChannelOptions(MaxQueuedControls) { FullMode = BoundedChannelFullMode.DropOldest });

    private int _credit = WindowBytes; // bytes that this end may still send
    private int _peerCredit = WindowBytes; // bytes that the peer may still send
    private int _consumed; // bytes that were read, and are not yet returned to the peer as credit
    private byte[]? _rentedBuffer;
    private string _disconnectReason = "the connection was lost";

    /// <param name="input">stays open, as does <paramref name="output"/></param>
    public TaskChannel(Stream input, Stream output, CancellationToken ct)
    {
        (_input, _output, Ended) = (input, output, _ended.Token);
        _lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Completion = ReadAllAsync(_lifetime.Token);
    }

    /// <summary>Cancelled when the peer has sent its last frame or is gone. Queued frames can still be read.</summary>
    public CancellationToken Ended { get; }

    /// <summary>Completes, without an exception, after <see cref="Ended"/>.</summary>
    public Task Completion { get; }

    /// <summary>Resize and signal frames. They overtake queued data.</summary>
    public ChannelReader<TaskFrame> Controls => _controls.Reader;

    /// <returns>the next ordered frame, whose payload is valid until the next call</returns>
    /// <exception cref="TaskAccessException">the peer reported a failure, or the connection was lost</exception>
    public async ValueTask<TaskFrame> ReceiveAsync(CancellationToken ct)
    {
        if (Interlocked.Exchange(ref _rentedBuffer, null) is { } rented)
            ArrayPool<byte>.Shared.Return(rented);
        if (_consumed >= WindowBytes / 4)
        {
            Interlocked.Add(ref _peerCredit, _consumed);
            await WriteAsync(TaskFrame.Of(TaskFrameKind.Credit, _consumed));
            _consumed = 0;
        }
        (TaskFrame Frame, byte[] Buffer) next;
        while (!_ordered.Reader.TryRead(out next))
            if (!await _ordered.Reader.WaitToReadAsync(ct))
                throw new TaskAccessException(TaskFailure.Unavailable, _disconnectReason);
        _rentedBuffer = next.Buffer;
        _consumed += next.Frame.Cost;
        if (next.Frame.Kind != TaskFrameKind.Error)
            return next.Frame;
        var text = next.Frame.Text.PadRight(1); // one character for the kind of failure, then the message
        throw new TaskAccessException((TaskFailure)text[0], text[1..]);
    }

    /// <summary>Waits for credit if the frame is ordered. Cancellation never leaves half a frame.</summary>
    /// <exception cref="OperationCanceledException">also after <see cref="Ended"/></exception>
    public async ValueTask SendAsync(TaskFrame frame, CancellationToken ct)
    {
        Invariant.Require(frame.Payload.Length <= TaskFrame.MaxPayloadBytes, "a payload fits into a frame");
        ct.ThrowIfCancellationRequested();
        Ended.ThrowIfCancellationRequested();
        if (frame.IsOrdered)
            await TakeCreditAsync(frame.Cost, ct);
        await WriteAsync(frame);
    }

    /// <summary>Sends the rest of a file or archive as data, in full batches. Sends no end frame.</summary>
    /// <param name="observe">sees each payload before it is sent</param>
    public async Task SendBulkAsync(Stream source, Action<ReadOnlySpan<byte>> observe, CancellationToken ct)
    {
        var batch = new DataFrameBuffer();
        while (await source.ReadAsync(batch.Space, ct) is > 0 and var count)
        {
            observe(batch.Space.Span[..count]);
            batch.Advance(count);
            if (batch.Space.IsEmpty)
                await SendBatchAsync(batch, ct);
        }
        await SendBatchAsync(batch, ct);
    }

    /// <inheritdoc cref="SendAsync"/>
    internal async ValueTask SendBatchAsync(DataFrameBuffer batch, CancellationToken ct)
    {
        if (batch.Take() is not ({ IsEmpty: false } frames, var cost))
            return;
        ct.ThrowIfCancellationRequested();
        Ended.ThrowIfCancellationRequested();
        await TakeCreditAsync(cost, ct);
        await TryWriteAsync(frames);
    }

    public async Task SendAllAsync(Stream source, CancellationToken ct)
    {
        var buffer = new byte[TaskFrame.MaxPayloadBytes];
        int count;
        while ((count = await source.ReadAsync(buffer, ct)) > 0)
            await SendAsync(new(TaskFrameKind.Data, buffer.AsMemory(0, count)), ct);
        await SendAsync(TaskFrame.Of(TaskFrameKind.End), ct);
    }

    public async ValueTask DisposeAsync()
    {
        await _lifetime.CancelAndDisposeAsync(Completion);
        _ended.Dispose();
        _writing.Dispose();
        _granted.Dispose();
    }

    private async ValueTask TakeCreditAsync(int cost, CancellationToken ct)
    {
        while (Volatile.Read(ref _credit) < cost)
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, Ended);
            await _granted.WaitAsync(linked.Token);
        }
        Interlocked.Add(ref _credit, -cost);
    }

    private async ValueTask WriteAsync(TaskFrame frame)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(TaskFrame.HeaderBytes + frame.Payload.Length);
        if (await TryWriteAsync(buffer.AsMemory(0, frame.CopyTo(buffer))))
            ArrayPool<byte>.Shared.Return(buffer); // after a failure, the transport may still refer to it
    }

    /// <summary>A failure is left to the reading side, which may still find the peer's last frame.</summary>
    private async ValueTask<bool> TryWriteAsync(ReadOnlyMemory<byte> frames)
    {
        await _writing.WaitAsync(CancellationToken.None);
        try
        {
            if (!Ended.IsCancellationRequested)
                await _output.WriteAsync(frames, _lifetime.Token);
            return true;
        }
        catch (Exception e) when (IsTransportFailure(e))
        {
            return false; // the reading side will soon fail too, and report the lost connection
        }
        finally
        {
            _writing.Release();
        }
    }

    private async Task ReadAllAsync(CancellationToken ct)
    {
        var header = new byte[TaskFrame.HeaderBytes];
        try
        {
            do
            {
                await _input.ReadExactlyAsync(header, ct);
                var length = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(1));
                if (length is < 0 or > TaskFrame.MaxPayloadBytes)
                    throw new InvalidDataException($"a frame is longer than {TaskFrame.MaxPayloadBytes} bytes");
                var buffer = ArrayPool<byte>.Shared.Rent(length);
                await _input.ReadExactlyAsync(buffer.AsMemory(0, length), ct);
                Accept(new((TaskFrameKind)header[0], buffer.AsMemory(0, length)), buffer);
            }
            while ((TaskFrameKind)header[0] is not (TaskFrameKind.Exit or TaskFrameKind.Error));
        }
        catch (InvalidDataException e)
        {
            _disconnectReason = $"the peer violated the protocol: {e.Message}";
        }
        catch (Exception e) when (IsTransportFailure(e))
        {
            // The reader of the queue reports the loss after the frames that did arrive.
        }
        await _ended.CancelAsync();
        _ordered.Writer.Complete();
        _controls.Writer.Complete();
    }

    private void Accept(TaskFrame frame, byte[] buffer)
    {
        switch (frame)
        {
            case { IsOrdered: true }:
                if (Interlocked.Add(ref _peerCredit, -frame.Cost) < 0)
                    throw new InvalidDataException("it sent more data than its credit allows");
                _ordered.Writer.TryWrite((frame, buffer));
                break;
            case { Kind: TaskFrameKind.Credit }:
                if (frame.Number is <= 0 or > WindowBytes || Interlocked.Add(ref _credit, frame.Number) > WindowBytes)
                    throw new InvalidDataException("it returned credit that was not used");
                if (_granted.CurrentCount == 0)
                    _granted.Release();
                break;
            case { Kind: TaskFrameKind.Resize or TaskFrameKind.Signal }:
                _controls.Writer.TryWrite(TaskFrame.Of(frame.Kind, frame.Number));
                break;
            default:
                throw new InvalidDataException($"the frame kind {frame.Kind} is unknown");
        }
    }

    /// <summary>The stream of an aborted WebSocket throws <see cref="NotSupportedException"/>.</summary>
    private static bool IsTransportFailure(Exception e) => e is IOException or WebSocketException
        or ObjectDisposedException or OperationCanceledException or NotSupportedException;
}
