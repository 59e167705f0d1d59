using System.Net;
using System.Net.Http.Headers;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Client.Upgrades;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Transport;

/// <summary>The HTTP transport to one daemon. Every failure is a <see cref="CliException"/>.</summary>
/// <remarks>Commands call the typed extension methods of each resource's client instead.</remarks>
public sealed class ApiClient(ApiAddress address, TimeProvider clock) : IDisposable
{
    internal const int MaxBody = 256 * 1024 * 1024;

    private const string RegistryHeader = "X-Registry-Auth";

    /// <summary>A random key only guards against caching proxies, and the daemon is reached without one.</summary>
    private const string WebSocketKey = "c3dhcm1uZXQtd2Vic29jaw==";

    private readonly Lazy<HttpMessageInvoker> _http = new(() => ApiConnection.Open(address));

    private HttpMessageInvoker Http => _http.Value;

    /// <summary>Covers one request and its response. A join may take that long.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Receives each warning of a <see cref="WarningHeader"/>, before the request completes.</summary>
    public Action<string>? OnWarning { get; init; }

    public Task<T> GetAsync<T>(string path, Func<JsonTypeInfo<T>> contract, CancellationToken ct) =>
        GetAsync(path, null, contract, ct);

    public async Task<T> GetAsync<T>(
        string path, string? registryAuth, Func<JsonTypeInfo<T>> contract, CancellationToken ct)
    {
        var request = new HttpRequestMessage(HttpMethod.Get, Url(path));
        if (registryAuth is not null)
            request.Headers.Add(RegistryHeader, registryAuth);
        // Loading the HTTP client and the JSON metadata dominates a short command, so both load in parallel.
        var response = SendAsync(request, ct);
        var type = contract();
        return Read(await response, type);
    }

    public async Task<(JsonNode Json, string? Header)> GetWithHeaderAsync(
        string path, string header, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Url(path));
        return await GuardAsync(token => OnThreadAsync(() => Fetch(token), token), ct);

        (JsonNode, string?) Fetch(CancellationToken token)
        {
            using var response = Observed(Http.Send(request, token));
            var body = response.IsSuccessStatusCode ? ReadBody(response, token) : throw ErrorOf(response, token);
            var value = response.Headers.TryGetValues(header, out var values) ? string.Join(',', values) : null;
            return (Parse(body), value);
        }
    }

    public async Task<ApiDocument<T>> GetDocumentAsync<T>(
        string path, Func<JsonTypeInfo<T>> contract, CancellationToken ct)
    {
        var response = SendAsync(new HttpRequestMessage(HttpMethod.Get, Url(path)), ct);
        var type = contract();
        return new(Parse(await response), type);
    }

    public async Task PostAsync(string path, ApiBody? body, CancellationToken ct) =>
        await SendAsync(await PostRequestAsync(path, body, ct), ct);

    public async Task<T> PostAsync<T>(string path, ApiBody? body, JsonTypeInfo<T> type, CancellationToken ct) =>
        Read(await SendAsync(await PostRequestAsync(path, body, ct), ct), type);

    public async Task<T?> PostOptionalAsync<T>(string path, ApiBody? body, JsonTypeInfo<T> type, CancellationToken ct)
        where T : class =>
        await SendAsync(await PostRequestAsync(path, body, ct), ct) is { IsEmpty: false } response
            ? Read(response, type)
            : null;

    public async Task DeleteAsync(string path, CancellationToken ct) =>
        await SendAsync(await WriteRequestAsync(HttpMethod.Delete, path, content: null, ct), ct);

    /// <summary>Every change does this itself. Call it before steps outside the cluster that lead to one.</summary>
    /// <exception cref="CliException">the managers must be upgraded first</exception>
    public Task RequireWritableAsync(CancellationToken ct) =>
        address.Gate?.RequireWritableAsync(this, address, ct) ?? Task.CompletedTask;

    /// <summary>For a streaming response. The timeout applies only until the headers arrive.</summary>
    public async Task<Stream> StreamAsync(string path, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Url(path));
        return await OpenStreamAsync(request, response => response.IsSuccessStatusCode, ct);
    }

    public async Task DownloadAsync(string path, ApiBody body, Stream target, CancellationToken ct)
    {
        var request = await PostRequestAsync(path, body, ct);
        await GuardAsync(async token =>
        {
            using var response = Observed(await Http.SendAsync(request, token));
            if (!response.IsSuccessStatusCode)
                throw await OnThreadAsync(() => ErrorOf(response, token), token);
            await response.Content.CopyToAsync(target, token);
            return true;
        }, ct);
    }

    public async Task<T> UploadAsync<T>(string path, HttpContent body, JsonTypeInfo<T> type, CancellationToken ct)
    {
        using var request = await WriteRequestAsync(HttpMethod.Post, path, body, ct);
        // Otherwise a rejection during the upload would only show as a broken connection.
        request.Headers.ExpectContinue = true;
        return Read(await SendAsync(request, ct), type);
    }

    /// <summary>Only the handshake has a timeout. The framework's handshake would hide error messages.</summary>
    public async Task<WebSocket> OpenWebSocketAsync(string path, string protocol, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Url(path))
        {
            Headers =
            {
                { "Connection", "Upgrade" }, { "Upgrade", "websocket" }, { "Sec-WebSocket-Version", "13" },
                { "Sec-WebSocket-Protocol", protocol }, { "Sec-WebSocket-Key", WebSocketKey },
            },
        };
        var stream = await OpenStreamAsync(request, reply => reply.StatusCode == HttpStatusCode.SwitchingProtocols, ct);
        return WebSocket.CreateFromStream(stream, isServer: false, protocol, keepAliveInterval: TimeSpan.Zero);
    }

    private async Task<Stream> OpenStreamAsync(
        HttpRequestMessage request, Func<HttpResponseMessage, bool> isAccepted, CancellationToken ct)
    {
        request.Options.Set(FailoverHandler.IsStream, true);
        var accepted = await GuardAsync(async token =>
        {
            var response = Observed(await Http.SendAsync(request, token));
            return isAccepted(response) ? response : throw await OnThreadAsync(() => ErrorOf(response, token), token);
        }, ct);
        return await accepted.Content.ReadAsStreamAsync(ct);
    }

    private Uri Url(string path) =>
        new($"http://{address.Authority}{(address.Namespace is { } name ? $"/ns/{name}" : "")}{path}");

    /// <summary>Creates every request that may change something, and so lets the gate refuse it.</summary>
    private async Task<HttpRequestMessage> WriteRequestAsync(
        HttpMethod method, string path, HttpContent? content, CancellationToken ct)
    {
        if (address.IsDryRun)
            return new(method, Url(DryRunDto.Prefix + path)) { Content = content };
        if (!WriteGate.IsExempt(path))
            await RequireWritableAsync(ct);
        return new(method, Url(path)) { Content = content };
    }

    private async Task<HttpRequestMessage> PostRequestAsync(string path, ApiBody? body, CancellationToken ct)
    {
        var content = new ByteArrayContent(body?.Json ?? []);
        if (body is not null)
            content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        var request = await WriteRequestAsync(HttpMethod.Post, path, content, ct);
        if (body?.RegistryAuth is { } auth)
            request.Headers.Add(RegistryHeader, auth);
        request.Headers.TryAddWithoutValidation("User-Agent", UserAgents.Swarmnet);
        return request;
    }

    /// <summary>Sends synchronously on another thread. That path loads less code, which speeds up startup.</summary>
    private Task<ReadOnlyMemory<byte>> SendAsync(HttpRequestMessage request, CancellationToken ct) =>
        GuardAsync(token => OnThreadAsync(() => Send(request, token), token), ct);

    /// <summary>A stalled response blocks its thread, but cancellation does not wait for that thread. Connections are
    /// opened on the thread pool, so requests that blocked its threads would make each other time out.</summary>
    private static Task<T> OnThreadAsync<T>(Func<T> work, CancellationToken ct) =>
        DedicatedThread.RunAsync(work).WaitAsync(ct);

    private ReadOnlyMemory<byte> Send(HttpRequestMessage request, CancellationToken ct)
    {
        using var response = Observed(Http.Send(request, ct));
        if (response.Headers.TryGetValues(WarningHeader.Name, out var lines))
            foreach (var warning in WarningHeader.Decode(lines))
                OnWarning?.Invoke(warning);
        if (response.Headers.Contains(DryRunDto.Header))
            throw new DryRunException(Read(ReadBody(response, ct), DeploymentJson.Wire.DryRunDto));
        return response.IsSuccessStatusCode ? ReadBody(response, ct) : throw ErrorOf(response, ct);
    }

    private CliException ErrorOf(HttpResponseMessage response, CancellationToken ct)
    {
        var error = ApiErrors.From(response.StatusCode, ReadBody(response, ct).Span, $"at {address}", address.Target);
        return address.Gate?.Explain(error) ?? error;
    }

    private HttpResponseMessage Observed(HttpResponseMessage response)
    {
        address.Gate?.Observe(response);
        return response;
    }

    /// <summary>Applies <see cref="Timeout"/>, and translates transport errors.</summary>
    private async Task<T> GuardAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken ct)
    {
        if (address.Transport is SshFailover failover) // each host that is tried has its own timeout
            await failover.SelectAsync(ct);
        using var deadline = new Deadline(Timeout, clock, ct);
        try
        {
            return await work(deadline.Token);
        }
        catch (Exception e) when (Translate(e, ct) is { } translated)
        {
            throw translated;
        }
    }

    /// <returns>null if the exception is not a transport error</returns>
    private CliException? Translate(Exception error, CancellationToken caller) => error switch
    {
        OperationCanceledException { InnerException: TimeoutException } => ApiConnection.NotAccepting(address),
        OperationCanceledException when !caller.IsCancellationRequested => ApiConnection.Translate(
            address, new TimeoutException($"the daemon did not respond within {Timeout.TotalSeconds:0} seconds")),
        HttpRequestException or IOException => ApiConnection.Translate(address, error),
        _ => null,
    };

    private static ReadOnlyMemory<byte> ReadBody(HttpResponseMessage response, CancellationToken ct)
    {
        using var stream = response.Content.ReadAsStream(ct);
        var buffer = new byte[16 * 1024];
        var length = 0;
        int count;
        while ((count = stream.Read(buffer.AsSpan(length))) > 0)
        {
            length += count;
            if (length > MaxBody)
                throw new CliException(ExitCode.Failed, $"the response is larger than {MaxBody >> 20} MiB", null,
                    "Narrow the request with --filter.");
            if (length == buffer.Length)
                Array.Resize(ref buffer, buffer.Length * 2);
        }
        return buffer.AsMemory(0, length);
    }

    private JsonNode Parse(ReadOnlyMemory<byte> body) => Decode(() => JsonNode.Parse(body.Span));

    private T Read<T>(ReadOnlyMemory<byte> body, JsonTypeInfo<T> type) =>
        Decode(() => JsonSerializer.Deserialize(body.Span, type));

    private T Decode<T>(Func<T?> parse)
    {
        try
        {
            return parse() ?? throw new JsonException("null");
        }
        catch (JsonException e)
        {
            throw new CliException(
                ExitCode.Failed, "cannot parse the daemon's response", $"at {address}: {e.Message}",
                "Check that this is a swarmnet daemon of a compatible version: swarmnet version");
        }
    }

    public void Dispose()
    {
        if (_http.IsValueCreated)
            Http.Dispose();
    }
}
