using System.Net.Sockets;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Raft.Transport;

/// <summary>One HTTP/2 request to another Raft member. Its body carries a handshake (hello), then messages.</summary>
internal sealed class PeerStream : IDisposable
{
    private readonly PeerOptions _options;
    private readonly HttpClient _client;
    private volatile Socket? _socket;

    /// <param name="address"><c>ip:port</c></param>
    public PeerStream(string address, ClusterConnector connector, PeerOptions options)
    {
        _options = options;
        _client = connector.Observed(socket => _socket = socket).CreateStreamingClient(address, options.Ping);
    }

    /// <inheritdoc cref="IPeerTransport.IsHostUp"/>
    public bool IsHostUp => _socket is { } socket && TcpInfo.IsAcknowledged(socket);

    /// <summary>Sends queued messages until the peer ends the stream.</summary>
    /// <param name="watchdog">notified when the request body has ended</param>
    /// <param name="opened">called when the peer has accepted the stream</param>
    /// <exception cref="PeerRejectedException">the peer rejected the stream</exception>
    /// <exception cref="HttpRequestException">the connection failed or broke</exception>
    /// <exception cref="IOException">the connection broke</exception>
    public async Task RunAsync(
        PeerHello hello, PeerQueue queue, CallWatchdog watchdog, Action opened, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var reading = new CancellationTokenSource(); // WriteBodyAsync cancels it after the body has ended
        var writing = Task.CompletedTask; // until the HTTP client requests the body
        var content = new PushContent(StartBody);
        try
        {
            using var response = await OpenAsync(content, EndBodyAsync, lifetime.Token);
            opened();
            await using var reply = await response.Content.ReadAsStreamAsync(reading.Token);
            // The peer sends no data, so this waits until it ends the stream.
            await reply.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, reading.Token);
        }
        catch (OperationCanceledException) when (reading.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            await writing; // rethrows the write loop's error
            throw;
        }
        finally
        {
            await EndBodyAsync();
        }

        Task StartBody(Stream body, CancellationToken bodyClosed)
        {
            var written = PushContent.WriteBodyAsync(
                token => WriteAsync(body, hello, queue, token), reading, bodyClosed, lifetime.Token);
            return writing = watchdog.WatchBodyAsync(written);
        }

        async Task EndBodyAsync()
        {
            await lifetime.CancelAsync();
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose() => _client.Dispose();

    private async Task<HttpResponseMessage> OpenAsync(PushContent content, Func<Task> endBody, CancellationToken ct)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(_options.OpenTimeout);
        using var request = ClusterConnector.Request(HttpMethod.Post, PeerHello.Path, content);
        try
        {
            var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            if (response.IsSuccessStatusCode)
                return response;
            using (response)
            {
                var rejection = new PeerRejectedException(
                    (int)response.StatusCode, await ErrorBody.ReadAsync(response, timeout.Token));
                await endBody(); // disposing the response first could hang the HTTP/2 client
                throw rejection;
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new IOException($"no response within {_options.OpenTimeout.TotalSeconds:0.#} s");
        }
    }

    private async Task WriteAsync(Stream body, PeerHello hello, PeerQueue queue, CancellationToken ct)
    {
        await FrameStream.WriteFrameAsync(body, hello, ct);
        var batch = new FrameBatch();
        while (true)
        {
            batch.Add(PeerCodec.ToFrame(await queue.TakeAsync(ct)));
            while (batch.Length < _options.WriteBytes && queue.TryTake(out var more))
                batch.Add(PeerCodec.ToFrame(more));
            await body.WriteAsync(batch.Written, ct);
            await body.FlushAsync(ct);
            batch.Clear(maxKeptBufferBytes: 4 * _options.WriteBytes); // release the buffer after a large message
        }
    }
}

internal sealed class PeerRejectedException(int status, string message) : Exception(message)
{
    public int Status { get; } = status;
}
