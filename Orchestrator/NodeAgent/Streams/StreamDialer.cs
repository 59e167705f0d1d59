using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Streams;

/// <summary>Connects streams to managers. Concurrent streams never share a connection: a stalled one would use up its
/// flow control window. One idle connection is kept, which saves pollers a TLS handshake.</summary>
internal sealed class StreamDialer(ClusterConnector connector, TimeProvider time) : IDisposable
{
    private const string Protocol = "swarmnet-stream";

    /// <summary>The default of 64 KiB hardly grows on a fast network, and costs a window update per frame.</summary>
    private const int WindowBytes = 1024 * 1024;

    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private (string Manager, HttpClient? Client) _idle;
    private bool _isDisposed;

    /// <summary>Sends an extended CONNECT request (RFC 8441).</summary>
    /// <exception cref="HttpRequestException">the manager is unreachable, or no longer expects the stream</exception>
    public async Task<Connection> DialAsync(DialBackMessage dialBack, CancellationToken ct)
    {
        using var request = ClusterConnector.Request(
            HttpMethod.Connect, $"{ClusterPaths.Streams}/{Uri.EscapeDataString(dialBack.StreamId)}");
        request.Headers.Protocol = Protocol;
        var client = TakeIdle(dialBack.Manager)
            ?? connector.CreateStreamingClient(dialBack.Manager, PingInterval, windowBytes: WindowBytes);
        HttpResponseMessage? response = null;
        try
        {
            response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
            var transport = await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(ct);
            return new Connection(new ResetAwareTransport(transport, time), isReusable =>
            {
                response.Dispose();
                (isReusable ? SwapIdle(dialBack.Manager, client) : client)?.Dispose();
            });
        }
        catch
        {
            response?.Dispose();
            client.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _idle.Client?.Dispose();
            _idle = default;
        }
    }

    private HttpClient? TakeIdle(string manager)
    {
        lock (_lock)
        {
            if (_idle.Manager != manager)
                return null;
            var client = _idle.Client;
            _idle = default;
            return client;
        }
    }

    /// <returns>the client to dispose</returns>
    private HttpClient? SwapIdle(string manager, HttpClient client)
    {
        lock (_lock)
        {
            if (_isDisposed)
                return client;
            var previous = _idle.Client;
            _idle = (manager, client);
            return previous;
        }
    }

    internal sealed class Connection(Stream transport, Action<bool> release) : IDisposable
    {
        public Stream Transport => transport;

        /// <summary>The stream has ended without an error.</summary>
        public bool IsReusable { get; set; }

        public void Dispose() => release(IsReusable);
    }
}
