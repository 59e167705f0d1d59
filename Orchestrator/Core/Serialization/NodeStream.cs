using System.Buffers;
using System.Buffers.Binary;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Serialization;

/// <summary>One end of a duplex byte stream between a manager and an agent, with half-close. One reader and one writer
/// may use it concurrently. A cancelled read or write leaves that direction unusable.</summary>
/// <remarks>
/// Data travels in chunks with a big-endian length of four bytes, and an empty chunk ends a direction. A transport that
/// ends without that chunk is an <see cref="IOException"/>, so truncated data never looks complete. Nothing is buffered
/// here: the transport's flow control is the backpressure.
/// </remarks>
/// <param name="transport">stays open; its owner closes it after <see cref="Disposed"/></param>
/// <param name="aborted">cancelled when the transport is lost; Kestrel silently discards later writes</param>
public sealed class NodeStream(Stream transport, CancellationToken aborted = default) : ForwardStream
{
    private const int HeaderBytes = 4;
    private const int MaxChunkBytes = (256 * 1024) - HeaderBytes;

    /// <summary>Above this size, a separate write of the header costs less than a copy of the data.</summary>
    private const int MaxCopiedBytes = (128 * 1024) - HeaderBytes;

    private const string Reset = "the stream was reset";

    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _header = new byte[HeaderBytes];
    private uint _unread;
    private bool _readsComplete;
    private bool _writesComplete;

    public Task Disposed => _disposed.Task;

    /// <summary>Both directions have ended normally. Disposing a stream before that resets it.</summary>
    public bool IsComplete => _readsComplete && _writesComplete;

    /// <summary>The peer has written more than was read, so the next read waits only for the network.</summary>
    public bool IsInChunk => _unread > 0;

    /// <returns>0 after the peer's <see cref="CompleteWritesAsync"/></returns>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread == 0 && !_readsComplete)
        {
            for (var filled = 0; filled < HeaderBytes;)
                filled += await ReceiveAsync(_header.AsMemory(filled), cancellationToken);
            _unread = BinaryPrimitives.ReadUInt32BigEndian(_header);
            _readsComplete = _unread == 0;
        }
        if (_readsComplete || buffer.IsEmpty)
            return 0;
        var count = await ReceiveAsync(buffer[..(int)Math.Min(buffer.Length, _unread)], cancellationToken);
        _unread -= (uint)count;
        return count;
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_writesComplete)
            throw new InvalidOperationException("the stream is closed for writing");
        for (var sent = 0; sent < buffer.Length; sent += MaxChunkBytes)
            await SendAsync(buffer.Slice(sent, Math.Min(MaxChunkBytes, buffer.Length - sent)), cancellationToken);
    }

    /// <summary>Half-close: the peer reads to the end of the stream, and can still write.</summary>
    public async Task CompleteWritesAsync(CancellationToken ct)
    {
        if (_writesComplete)
            return;
        await SendAsync(ReadOnlyMemory<byte>.Empty, ct);
        _writesComplete = true;
    }

    /// <summary>Discards all further input, and returns when the peer has closed or reset the stream.</summary>
    public async Task WaitForCloseAsync(CancellationToken ct)
    {
        var discarded = new byte[1024];
        try
        {
            while (true)
                await ReceiveAsync(discarded, ct);
        }
        catch (IOException)
        {
            // Every end of the transport arrives as this exception.
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Every write is flushed already.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        _disposed.TrySetResult();
        base.Dispose(disposing);
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken ct)
    {
        ObjectDisposedException.ThrowIf(Disposed.IsCompleted, this);
        try
        {
            var count = await transport.ReadAsync(buffer, ct);
            return count > 0 ? count : throw new IOException(Reset);
        }
        catch (Exception e) when (IsTransportFailure(e, ct))
        {
            throw new IOException(Reset, e);
        }
    }

    private async ValueTask SendAsync(ReadOnlyMemory<byte> data, CancellationToken ct)
    {
        ObjectDisposedException.ThrowIf(Disposed.IsCompleted, this);
        var copied = data.Length <= MaxCopiedBytes ? data.Length : 0;
        var chunk = ArrayPool<byte>.Shared.Rent(HeaderBytes + copied);
        BinaryPrimitives.WriteInt32BigEndian(chunk, data.Length);
        data[..copied].CopyTo(chunk.AsMemory(HeaderBytes));
        try
        {
            await transport.WriteAsync(chunk.AsMemory(0, HeaderBytes + copied), ct);
            if (copied < data.Length)
                await transport.WriteAsync(data, ct);
            await transport.FlushAsync(ct);
        }
        catch (Exception e) when (IsTransportFailure(e, ct))
        {
            throw new IOException(Reset, e);
        }
        // The buffer is not returned after a failure, when the transport may still refer to it.
        ArrayPool<byte>.Shared.Return(chunk);
        if (aborted.IsCancellationRequested)
            throw new IOException(Reset);
    }

    /// <summary>Kestrel and the HTTP client report some lost connections as cancellation or disposal.</summary>
    private static bool IsTransportFailure(Exception e, CancellationToken ct) =>
        e is HttpRequestException or ObjectDisposedException
        || (e is OperationCanceledException && !ct.IsCancellationRequested);
}
