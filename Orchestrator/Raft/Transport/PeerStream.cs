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
    /// <remarks>The request body is written while the response is read. The writer must stop before the reader, or the
    /// HTTP/2 client can hang. So cancellation stops the writer, and only the writer stops the reader.</remarks>
    /// <param name="watchdog">notified when the request body has ended</param>
    /// <param name="opened">called when the peer has accepted the stream</param>
    /// <exception cref="PeerRejectedException">the peer rejected the stream</exception>
    /// <exception cref="HttpRequestException">the connection failed or broke</exception>
    /// <exception cref="IOException">the connection broke</exception>
    public async Task RunAsync(
        PeerHello hello, PeerQueue queue, CallWatchdog watchdog, Action opened, CancellationToken ct)
    {
        using var stopWriter = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var stopReader = new CancellationTokenSource();
        var writer = Task.CompletedTask; // until the HTTP client calls StartWriter
        var content = new PushContent(StartWriter);
        try
        {
            using var response = await OpenAsync(content, StopWriterAsync, stopWriter.Token);
            opened();
            await using var reply = await response.Content.ReadAsStreamAsync(stopReader.Token);
            // The peer sends no data, so this waits until it ends the stream.
            await reply.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, stopReader.Token);
        }
        catch (OperationCanceledException) when (stopReader.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            await writer; // if the writer has stopped the reader by failing, this rethrows its error
            throw;
        }
        finally
        {
            await StopWriterAsync();
        }

        Task StartWriter(Stream body, CancellationToken bodyClosed)
        {
            var written = PushContent.WriteBodyAsync(
                token => WriteAsync(body, hello, queue, token), stopReader, bodyClosed, stopWriter.Token);
            return writer = watchdog.WatchBodyAsync(written);
        }

        async Task StopWriterAsync()
        {
            await stopWriter.CancelAsync();
            await writer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose() => _client.Dispose();

    private async Task<HttpResponseMessage> OpenAsync(PushContent content, Func<Task> stopWriter, CancellationToken ct)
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
                await stopWriter(); // disposing the response first could hang the HTTP/2 client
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
