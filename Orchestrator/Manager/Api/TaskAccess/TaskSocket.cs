using System.Buffers;
using System.Net.WebSockets;
using System.Text;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>A client's WebSocket to a task. After the request, bytes are only relayed to and from the node.</summary>
internal sealed class TaskSocket(WebSocket socket, ManagerContext manager)
{
    private const int MaxRequestBytes = 256 * 1024;
    private const int BufferBytes = 64 * 1024;

    /// <summary>The timeout for the client's request, and for one side to close after the other.</summary>
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(15);

    public delegate Task<(NodeId Node, StreamRequest Request)> RequestReader(ReadOnlyMemory<byte> message);

    /// <summary>A text message that precedes all frames; null for none.</summary>
    public string? Greeting { get; init; }

    public async Task ServeAsync(RequestReader read, CancellationToken aborted)
    {
        try
        {
            if (Greeting is not null)
                await socket.SendAsync(Encoding.UTF8.GetBytes(Greeting), WebSocketMessageType.Text, true, aborted);
            await using var stream = await OpenAsync(read, aborted);
            if (stream is not null)
                await RelayAsync(stream);
        }
        catch (Exception e) when (IsClosed(e))
        {
            // Clients treat a WebSocket that ends without a final frame as a failure.
        }
    }

    private static bool IsClosed(Exception e) => e is WebSocketException or IOException or OperationCanceledException;

    /// <returns>null on failure, after the error was sent to the client</returns>
    private async Task<NodeStream?> OpenAsync(RequestReader read, CancellationToken aborted)
    {
        TaskFrame error;
        try
        {
            var (node, request) = await read(await ReadRequestAsync());
            return await manager.Streams.OpenAsync(node, request, aborted);
        }
        catch (ApiException e)
        {
            error = TaskFrame.Error(TaskFailure.Failed, e.Message);
        }
        catch (ProposalException e)
        {
            error = TaskFrame.Error(TaskFailure.Unavailable, e.Message);
        }
        catch (NodeStreamException e)
        {
            error = TaskFrame.Error(TaskFailure.Unavailable, $"cannot reach the task: {e.Message}");
        }
        using var timeout = new CancellationTokenSource(PeerTimeout, manager.Time);
        await socket.SendAsync(error.ToBytes(), WebSocketMessageType.Binary, endOfMessage: true, timeout.Token);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, timeout.Token);
        return null;
    }

    private async Task<ReadOnlyMemory<byte>> ReadRequestAsync()
    {
        using var timeout = new CancellationTokenSource(PeerTimeout, manager.Time);
        var request = new ArrayBufferWriter<byte>();
        while (true)
        {
            var received = await socket.ReceiveAsync(request.GetMemory(1024), timeout.Token);
            request.Advance(received.Count);
            if (request.WrittenCount > MaxRequestBytes)
                throw ApiException.Bad($"the request is larger than {MaxRequestBytes / 1024} KiB");
            if (received.EndOfMessage)
                return request.WrittenMemory;
        }
    }

    private async Task RelayAsync(NodeStream stream)
    {
        using var lifetime = new CancellationTokenSource(Timeout.InfiniteTimeSpan, manager.Time);
        Task[] directions = [SendToNodeAsync(stream, lifetime.Token), SendToClientAsync(stream, lifetime.Token)];
        var first = await Task.WhenAny(directions);
        lifetime.CancelAfter(first.IsCompletedSuccessfully ? PeerTimeout : TimeSpan.Zero);
        await Task.WhenAll(directions);
        await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, lifetime.Token);
    }

    /// <summary>Always ends the node's stream normally when the client leaves, so the connection is reusable.</summary>
    private async Task SendToNodeAsync(NodeStream stream, CancellationToken ct)
    {
        var buffer = new byte[BufferBytes];
        while (await ReceiveAsync(buffer, ct) is { } count)
        {
            await stream.WriteAsync(buffer.AsMemory(0, count), ct);
            buffer = NextBuffer(buffer, count);
        }
        await stream.CompleteWritesAsync(ct);
    }

    /// <summary>Fills the buffer up to the end of a message, because Kestrel delivers data in small pieces.</summary>
    /// <returns>null when the client is gone</returns>
    private async ValueTask<int?> ReceiveAsync(Memory<byte> buffer, CancellationToken ct)
    {
        try
        {
            for (var count = 0; ;)
            {
                var received = await socket.ReceiveAsync(buffer[count..], ct);
                count += received.Count;
                if (received.MessageType == WebSocketMessageType.Close)
                    return null;
                if (received.EndOfMessage || count == buffer.Length)
                    return count;
            }
        }
        catch (Exception e) when (IsClosed(e) && !ct.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task SendToClientAsync(NodeStream stream, CancellationToken ct)
    {
        var buffer = new byte[BufferBytes];
        int count;
        while ((count = await stream.ReadAsync(buffer, ct)) > 0)
        {
            while (stream.IsInChunk && count < buffer.Length) // HTTP/2 delivers a chunk in small pieces
                count += await stream.ReadAsync(buffer.AsMemory(count), ct);
            await socket.SendAsync(buffer.AsMemory(0, count), WebSocketMessageType.Binary, endOfMessage: true, ct);
            buffer = NextBuffer(buffer, count);
        }
    }

    /// <summary>A copy fills the first buffer and gets a larger one, which a terminal does not need.</summary>
    private static byte[] NextBuffer(byte[] buffer, int count) =>
        count == BufferBytes && buffer.Length == BufferBytes ? new byte[TaskChannel.BulkBytes] : buffer;
}
