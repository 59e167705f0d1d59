using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>HTTP to one plugin process. Each request has its own connection, which the simplest servers need.</summary>
internal sealed class PluginConnection(string socket, PluginRedaction redaction, TimeProvider time) : IDisposable
{
    public const int MaxErrorLength = 500;

    private const int MaxConcurrentCalls = 32;
    private const int MaxProbeBytes = 64 * 1024;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(10);

    private readonly HttpClient _calls = ClientOf(socket, time);

    /// <summary>Separate, so that probes do not queue behind calls.</summary>
    private readonly HttpClient _probes = ClientOf(socket, time);

    /// <exception cref="IOException">there was no complete response</exception>
    public Task<PluginResponse> PostAsync(PluginCall call, CancellationToken ct) =>
        SendAsync(_calls, call.Route, call.Body, call.MaxResponseBytes, ct);

    public Task<PluginResponse> ProbeAsync(CancellationToken ct) =>
        SendAsync(_probes, "/v1/health", body: null, MaxProbeBytes, ct);

    /// <summary>Waits until the plugin listens, and sends the first request.</summary>
    /// <inheritdoc cref="PostAsync"/>
    public async Task<PluginResponse> StartAsync(ReadOnlyMemory<byte> body, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                return await SendAsync(_probes, "/v1/start", body, MaxProbeBytes, ct);
            }
            catch (IOException e) when (
                e.InnerException is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError })
            {
                await Task.Delay(RetryDelay * 3, time, ct);
            }
        }
    }

    public void Dispose()
    {
        _calls.Dispose();
        _probes.Dispose();
    }

    private async Task<PluginResponse> SendAsync(
        HttpClient client, string route, ReadOnlyMemory<byte>? body, int maxBytes, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post, $"http://localhost{route}");
        request.Headers.ConnectionClose = true;
        if (body is { } json)
        {
            request.Content = new ReadOnlyMemoryContent(json);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }
        try
        {
            using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
            await response.Content.LoadIntoBufferAsync(maxBytes, ct);
            var result = new PluginResponse((int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(ct));
            return result.IsSuccess ? result : result with { Error = ErrorOf(result) };
        }
        catch (HttpRequestException e)
        {
            // The exception's message may quote a malformed response, which may hold a secret.
            throw new IOException(e.HttpRequestError switch
            {
                HttpRequestError.ConfigurationLimitExceeded => $"the response is larger than {maxBytes} bytes",
                HttpRequestError.ConnectionError => "it does not accept connections",
                HttpRequestError.InvalidResponse => "the response is not valid HTTP",
                _ => "it closed the connection without a complete response",
            }, e);
        }
        catch (Exception e) when (e is ObjectDisposedException
            || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            throw new IOException("it was stopped during the call", e);
        }
    }

    private string ErrorOf(PluginResponse response)
    {
        try
        {
            using var document = JsonDocument.Parse(response.Body);
            if (document.RootElement.GetProperty("message").GetString() is { Length: > 0 } message)
                return redaction.Redact(message, MaxErrorLength);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            // The message is optional.
        }
        return $"HTTP status {response.Status}";
    }

    private static HttpClient ClientOf(string socket, TimeProvider time) => new(new SocketsHttpHandler
    {
        ConnectCallback = (_, ct) => ConnectAsync(socket, time, ct),
        MaxConnectionsPerServer = MaxConcurrentCalls,
        // The handler would reuse a connection despite the request's "Connection: close", while the server closes it.
        PooledConnectionLifetime = TimeSpan.Zero,
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
    })
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private static async ValueTask<Stream> ConnectAsync(string path, TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                return await SocketCalls.ConnectUnixAsync(path, ct);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.TryAgain)
            {
                // Unlike TCP, a Unix socket fails at once while its backlog is full. Python's backlog is 5.
                await Task.Delay(RetryDelay, time, ct);
            }
        }
    }
}
