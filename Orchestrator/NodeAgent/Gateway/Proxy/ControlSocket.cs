using System.Net.Sockets;
using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The socket on which the daemon sends configurations and reads counters, one request at a time.</summary>
internal sealed class ControlSocket(string path) : IDisposable
{
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);

    // Clients delete a socket that refuses connections, so it is renamed into place only once it listens.
    private readonly Socket _socket = SocketCalls.ListenUnix(path, temporary: Path.ChangeExtension(path, "new"));

    /// <summary>Takes over connections on which the daemon watches for requests that need a scale from zero.</summary>
    public ActivationFeed? Activations { get; set; }

    /// <summary>Completes when cancelled.</summary>
    public async Task RunAsync(Func<ProxyRequest, ProxyReport> respond, TimeProvider time, CancellationToken ct)
    {
        while (!ct.IsCancellationRequested)
            try
            {
                await ServeAsync(new NetworkStream(await _socket.AcceptAsync(ct), ownsSocket: true), respond, time);
            }
            catch (SocketException)
            {
                await Task.Delay(AcceptRetryDelay, time, CancellationToken.None); // out of file descriptors
            }
            catch (Exception e) when (e is IOException or InvalidDataException or OperationCanceledException)
            {
                // The daemon has exited, and sends its configuration again when it restarts.
            }
    }

    public void Dispose() => _socket.Dispose();

    private async Task ServeAsync(NetworkStream stream, Func<ProxyRequest, ProxyReport> respond, TimeProvider time)
    {
        var isHandedOver = false;
        try
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10), time);
            var request = await FrameStream.ReadFrameAsync<ProxyRequest>(stream, ProxyFiles.MaxFrameBytes, limit.Token);

            // Leaves the thread that polls all sockets, which applying a large configuration would stall.
            await Task.Yield();
            if (request is { WatchesActivations: true } && Activations is { } feed)
            {
                await feed.ReplaceAsync(stream);
                isHandedOver = true;
            }
            else if (request is not null)
                await FrameStream.WriteFrameAsync(stream, respond(request), limit.Token);
        }
        finally
        {
            if (!isHandedOver)
                await stream.DisposeAsync();
        }
    }
}
