using System.Net.Sockets;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Engines;

/// <summary>Connects a stream to the engine's socket, and passes on half-close in both directions.</summary>
internal static class EngineRelay
{
    public static async Task RunAsync(EngineClient client, NodeStream stream, CancellationToken ct)
    {
        NetworkStream engine;
        try
        {
            engine = await client.ConnectAsync(ct);
        }
        catch (RuntimeException)
        {
            return; // the manager reports an empty response as an engine that is not running
        }
        await using (engine)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
            var input = ForwardInputAsync(stream, engine, stop);
            try
            {
                await ForwardOutputAsync(engine, stream, stop.Token);
                await input;
            }
            finally
            {
                await stop.CancelAndWaitAsync(input);
            }
        }
    }

    private static async Task ForwardOutputAsync(NetworkStream engine, NodeStream stream, CancellationToken ct)
    {
        try
        {
            await StreamCopy.CopyAsync(engine, stream, ct);
        }
        catch (IOException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            // The engine closed without reading all input. Its output is complete.
        }
        await stream.CompleteWritesAsync(ct);
    }

    /// <summary>Ends the relay when the manager closes the stream, which an idle engine would not notice.</summary>
    private static async Task ForwardInputAsync(NodeStream stream, NetworkStream engine, CancellationTokenSource stop)
    {
        try
        {
            await StreamCopy.CopyAsync(stream, engine, stop.Token);
            engine.Socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // If only the engine has stopped reading, its response must still reach the manager.
        }
        await stream.WaitForCloseAsync(stop.Token);
        stop.CancelSoon();
    }
}
