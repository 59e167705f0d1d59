using System.Collections.Concurrent;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader;

namespace Orchestrator.Manager.Streams;

/// <summary>Opens streams from this manager to agents. The leader only delivers a dial-back, and the agent connects
/// directly to this manager, so an open stream does not depend on the leader.</summary>
/// <param name="sendDialBack">delivers the dial-back for a stream id to a node</param>
internal sealed class StreamBroker(
    Func<NodeId, string, CancellationToken, Task<DialBackOutcome>> sendDialBack, TimeProvider time, IdSource ids)
    : INodeStreams
{
    /// <summary>Covers an election and the agent's reconnection.</summary>
    public static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A dial-back is lost when its leader fails before the agent has read it.</summary>
    private static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<string, PendingStream> _pending = new(StringComparer.Ordinal);

    public async Task<NodeStream> OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
    {
        using var deadline = new Deadline(OpenTimeout, time, ct);
        var (id, pending) = (ids.Next(), new PendingStream(node));
        _pending[id] = pending;
        var isOpen = false;
        try
        {
            var stream = await AwaitDialBackAsync(id, pending, deadline.Token);
            await HandshakeAsync(stream, request, deadline.Token);
            isOpen = true;
            return stream;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new NodeStreamException(pending.Outcome);
        }
        finally
        {
            _pending.TryRemove(id, out _);
            // Cancelling fails if a stream has arrived. Nobody else would dispose it.
            if (!isOpen && !pending.Connected.TrySetCanceled(CancellationToken.None))
                await (await pending.Connected.Task).DisposeAsync();
        }
    }

    public bool Expects(string id, NodeId node) => _pending.GetValueOrDefault(id)?.Node == node;

    /// <returns>false when the stream is no longer awaited; otherwise its opener disposes it</returns>
    public bool TryAccept(string id, NodeId node, NodeStream stream) =>
        _pending.TryGetValue(id, out var pending) && pending.Node == node && pending.Connected.TrySetResult(stream);

    /// <summary>Connects the agent in this process, whose data needs neither TLS nor HTTP/2.</summary>
    /// <param name="stopping">resets the stream when this manager stops</param>
    /// <returns>the agent's transport; null unless the stream is awaited here</returns>
    public Stream? TryConnectLocally(string id, NodeId node, CancellationToken stopping)
    {
        var transport = new LocalTransport();
        var stream = new NodeStream(transport, stopping);
        if (!TryAccept(id, node, stream))
            return null;
        _ = CloseAsync();
        return transport.Peer;

        async Task CloseAsync()
        {
            await using (transport)
                await stream.Disposed.WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<NodeStream> AwaitDialBackAsync(string id, PendingStream pending, CancellationToken ct)
    {
        Task connected = pending.Connected.Task;
        while (!connected.IsCompleted)
        {
            ct.ThrowIfCancellationRequested();
            pending.Outcome = await sendDialBack(pending.Node, id, ct);
            if (pending.Outcome is DialBackOutcome.NodeDown or DialBackOutcome.Unsupported)
                throw new NodeStreamException(pending.Outcome);
            await connected
                .WaitAsync(pending.Outcome == DialBackOutcome.Sent ? ResendInterval : RetryInterval, time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        pending.Outcome = DialBackOutcome.Sent;
        return await pending.Connected.Task;
    }

    private static async Task HandshakeAsync(NodeStream stream, StreamRequest request, CancellationToken ct)
    {
        StreamResponse? response;
        try
        {
            await FrameStream.WriteFrameAsync(stream, request, ct);
            response = await FrameStream.ReadFrameAsync<StreamResponse>(stream, FrameLimits.StreamHandshake, ct);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new NodeStreamException($"the connection to its node failed: {e.Message}");
        }
        if (response is not { Error.Length: 0 })
            throw new NodeStreamException($"its node refused the request: {response?.Error}");
    }

    private sealed record PendingStream(NodeId Node)
    {
        public TaskCompletionSource<NodeStream> Connected { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>How far the opening has got. It selects the message for a timeout.</summary>
        public DialBackOutcome Outcome { get; set; }
    }
}
