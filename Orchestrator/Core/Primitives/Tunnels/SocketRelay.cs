using System.Net.Sockets;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>Joins a TCP connection to a channel, with half-close in both directions.</summary>
public static class SocketRelay
{
    /// <summary>Completes when both directions have ended. After a failure, closing the socket resets it.</summary>
    /// <exception cref="IOException">either side was reset</exception>
    public static async Task RunAsync(Socket socket, TaskChannel channel, CancellationToken ct)
    {
        socket.NoDelay = true;
        // Until the peer's end frame arrives, a normal close would make truncated data look complete. So a close
        // resets the connection, until ReceiveAsync has received that frame.
        socket.LingerState = new LingerOption(enable: true, seconds: 0);
        await using var connection = new NetworkStream(socket, ownsSocket: false);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var sending = channel.SendAllAsync(connection, lifetime.Token);
        var receiving = ReceiveAsync(connection, channel, sending, lifetime.Token);
        try
        {
            // A failure to send ends the relay at once. Otherwise the peer's data is delivered first, and then sending
            // continues for as long as the peer is there.
            if (await Task.WhenAny(sending, receiving) == sending && sending.IsFaulted)
                await sending;
            await receiving;
            await sending.WaitAsync(channel.Ended);
        }
        catch (OperationCanceledException) when (receiving.IsCompletedSuccessfully && !ct.IsCancellationRequested)
        {
            // The peer has delivered all of its data, and accepts no more.
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(sending, receiving);
        }
    }

    private static async Task ReceiveAsync(
        NetworkStream connection, TaskChannel channel, Task sending, CancellationToken ct)
    {
        while (await channel.ReceiveAsync(ct) is { Kind: TaskFrameKind.Data } frame)
        {
            try
            {
                await connection.WriteAsync(frame.Payload, ct);
            }
            catch (IOException) when (!sending.IsCompleted)
            {
                // A server may respond and close without reading. Its response must still be delivered.
            }
        }
        try
        {
            connection.Socket.LingerState = new LingerOption(enable: false, seconds: 0);
            connection.Socket.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            // The connection was reset, which the other direction reports.
        }
    }
}
