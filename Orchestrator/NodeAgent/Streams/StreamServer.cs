using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Streams;

/// <summary>Serves a stream after its request was accepted. Returning closes the stream for writing.</summary>
internal delegate Task StreamHandler(NodeStream stream, CancellationToken ct);

/// <summary>Connects to each manager that requests a stream (a dial-back), and runs a handler on it.</summary>
/// <remarks>Streams belong to the agent and not to its session, so they outlive a change of leader.</remarks>
/// <param name="handlerFor">returns null for a request that this agent cannot serve</param>
internal sealed partial class StreamServer(AgentContext agent, Func<StreamRequest, StreamHandler?> handlerFor)
{
    private readonly ILogger _log = agent.Loggers.For("Agents.Streams.StreamServer");
    private readonly Channel<DialBackMessage> _dialBacks =
        Channel.CreateBounded<DialBackMessage>(agent.Options.MaxStreams * 2);

    /// <summary>Never waits. Under overload the dial-back is dropped, and the manager repeats it.</summary>
    public void QueueDialBack(DialBackMessage dialBack) => _dialBacks.Writer.TryWrite(dialBack);

    /// <summary>Runs until cancelled, and then resets all streams.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var dialer = new StreamDialer(ClusterConnector.ForNode(agent.Identity, agent.Clock), agent.Clock);
        var open = new Dictionary<string, Task>(StringComparer.Ordinal);
        try
        {
            await foreach (var dialBack in _dialBacks.Reader.ReadAllAsync(ct))
            {
                foreach (var (id, work) in open)
                    if (work.IsCompleted)
                        open.Remove(id);
                // A rejection needs a connection too, so rejections have a limit of their own.
                if (open.Count < agent.Options.MaxStreams * 2 && !open.ContainsKey(dialBack.StreamId))
                    open[dialBack.StreamId] =
                        RunStreamAsync(dialer, dialBack, open.Count >= agent.Options.MaxStreams, ct);
            }
        }
        finally
        {
            await Task.WhenAll(open.Values);
        }
    }

    private async Task RunStreamAsync(
        StreamDialer dialer, DialBackMessage dialBack, bool isOverLimit, CancellationToken ct)
    {
        await Task.Yield();
        try
        {
            await new CallWatchdog(agent.Clock)
                .RunAsync(token => ServeAsync(dialer, dialBack, isOverLimit, token), ct);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // The agent is stopping.
        }
        catch (HttpRequestException e) when (PeerException.FindIn(e) is { } cause)
        {
            LogUnreachable(cause.Message);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            LogReset(dialBack.Manager, e.Message);
        }
        catch (Exception e)
        {
            LogFailed(dialBack.Manager, e);
        }
    }

    private async Task ServeAsync(
        StreamDialer dialer, DialBackMessage dialBack, bool isOverLimit, CancellationToken ct)
    {
        using var handshake = new Deadline(TimeSpan.FromSeconds(10), agent.Clock, ct);
        using var connection = agent.ConnectLocally(dialBack.StreamId) is { } local
            ? new StreamDialer.Connection(local, _ => local.Dispose())
            : await dialer.DialAsync(dialBack, handshake.Token);
        await using var stream = new NodeStream(connection.Transport);
        var handler = await ReadRequestAsync(stream, handshake.Token);
        var error = handler is null ? "this version of swarmnet does not support the request; upgrade the node" : "";
        if (isOverLimit)
            error = $"the limit of {agent.Options.MaxStreams} open streams is reached";
        await FrameStream.WriteFrameAsync(stream, new StreamResponse { Error = error }, handshake.Token);
        if (error.Length == 0)
            await handler!(stream, ct);
        await stream.CompleteWritesAsync(ct);
        // Closing first would discard the data that the manager has not read yet.
        await stream.WaitForCloseAsync(ct);
        connection.IsReusable = true;
    }

    private async Task<StreamHandler?> ReadRequestAsync(NodeStream stream, CancellationToken ct)
    {
        try
        {
            var request = await FrameStream.ReadFrameAsync<StreamRequest>(stream, FrameLimits.StreamHandshake, ct);
            return request is null ? null : handlerFor(request);
        }
        catch (InvalidDataException)
        {
            return null; // a kind of request that a later version has added
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot open a stream to a manager: {Error}")]
    private partial void LogUnreachable(string error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "a stream to the manager at {Manager} ended early: {Error}")]
    private partial void LogReset(string manager, string error);

    [LoggerMessage(Level = LogLevel.Error, Message = "the handler of a stream to the manager at {Manager} failed")]
    private partial void LogFailed(string manager, Exception e);
}
