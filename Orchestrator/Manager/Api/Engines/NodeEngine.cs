using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>An HTTP client for the Docker engine of one node. Every failure is an <see cref="ApiException"/>.</summary>
/// <param name="connect">opens a connection to the engine's socket</param>
internal sealed class NodeEngine(Func<CancellationToken, ValueTask<Stream>> connect, TimeProvider time) : IDisposable
{
    /// <summary>Marks forwarded requests, so that an engine socket that leads back here is detected.</summary>
    public const string Via = "1.1 swarmnet";

    public static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The minor API version that Engine 29.0 requires. No other engine has a higher minimum.</summary>
    private const int HighestMinimumVersion = 44;

    /// <summary>For swarmnet's own calls. Forwarded calls last as long as their client waits.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(1);

    private readonly HttpMessageInvoker _pool = CreateClient(connect);

    // These fields cache the engine's responses. Concurrent requests share them without a lock.
    private volatile IReadOnlyList<EngineNetwork> _networks = [];

    /// <summary>Minor API version; 0 after a failure, because the engine may come back as another version.</summary>
    private volatile int _version;

    /// <summary>The oldest minor API version that the engine accepts; 0 until a request needs it.</summary>
    private volatile int _oldestVersion;

    /// <summary>The Server header of the last ping, which changes when the engine is upgraded.</summary>
    private volatile string _server = "";

    private volatile string? _builderVersion;

    /// <summary>Updated by each cluster-wide request; null for this host's engine before the first.</summary>
    public Node? Node { get; set; }

    public string Name => Node?.Description.Hostname ?? "this host";

    /// <summary>Set when a ping fails despite a longer timeout than list requests use. A success clears it.</summary>
    public bool IsUnresponsive { get; private set; }

    /// <summary>The result of the last network listing.</summary>
    public IReadOnlyList<EngineNetwork> KnownNetworks => _networks;

    /// <summary>Whether the engine had an untracked container of each name when it last responded.</summary>
    public BoundedCache<bool> ContainerNames { get; } = new(capacity: 1000);

    public static StringContent Body(JsonNode json) =>
        new(json.ToJsonString(), Encoding.UTF8, new MediaTypeHeaderValue(Respond.JsonType));

    /// <returns>the newest minor API version that both the engine and swarmnet support</returns>
    public async Task<int> PingAsync(TimeSpan timeout, CancellationToken ct)
    {
        try
        {
            var version = _version = await WithTimeoutAsync(timeout, ReadVersionAsync, ct);
            IsUnresponsive = false;
            return version;
        }
        catch (ApiException)
        {
            IsUnresponsive |= timeout > EngineView.ListTimeout;
            throw;
        }
    }

    public async ValueTask<int> VersionAsync(CancellationToken ct) =>
        _version is > 0 and var known ? known : await PingAsync(PingTimeout, ct);

    /// <summary>The builder from the last ping; 2 means BuildKit. A hung engine delays only the first call.</summary>
    public async ValueTask<string> BuilderVersionAsync(CancellationToken ct)
    {
        if (_builderVersion is not null)
            return _builderVersion;
        _builderVersion = "1"; // a successful ping replaces this default
        Task ping = PingAsync(EngineView.ListTimeout, ct);
        await ping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _builderVersion;
    }

    /// <param name="target">escaped path and query, without a version</param>
    /// <param name="version">the client's minor API version; the engine gets the nearest one that it accepts</param>
    public async Task<HttpRequestMessage> CreateRequestAsync(
        HttpMethod method, string target, int version, CancellationToken ct)
    {
        var newest = await VersionAsync(ct);
        // Recent engines reject old API versions, so the version is raised to the engine's minimum. That would break
        // the old query argument "filter": from API 1.41 on, the engine ignores it and lists all images.
        var mayBeRejected = newest == ApiVersions.Newest && version < HighestMinimumVersion;
        var hasOldFilter = target.Contains("?filter=", StringComparison.Ordinal)
            || target.Contains("&filter=", StringComparison.Ordinal);
        if (mayBeRejected && !hasOldFilter)
            version = Math.Max(version, await OldestVersionAsync(ct));
        return new(method, new Uri(
            $"http://docker/v{ApiVersions.Text(Math.Min(version, newest))}{target}",
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
    }

    /// <summary>Returns after the response headers, for any status.</summary>
    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken ct) =>
        SendAsync(request, _pool, ct);

    /// <summary>Sends the request on a new connection, which the caller may keep using and must dispose.</summary>
    public async Task<(HttpResponseMessage Response, Stream Connection)> SendUnpooledAsync(
        HttpRequestMessage request, CancellationToken ct)
    {
        Stream? connection = null;
        using var client = CreateClient(async token => connection = await connect(token));
        return (await SendAsync(request, client, ct), connection!);
    }

    /// <returns>the response's JSON; null when it has no body</returns>
    /// <exception cref="ApiException">also the engine's own errors, with their status</exception>
    public Task<JsonNode?> CallAsync(
        HttpMethod method, string target, JsonNode? body, CancellationToken ct, int version = ApiVersions.Newest) =>
        WithTimeoutAsync(CallTimeout, async limit =>
        {
            using var request = await CreateRequestAsync(method, target, version, limit);
            request.Content = body is null ? null : Body(body);
            using var response = await SendAsync(request, limit);
            await RequireSuccessAsync(response, limit);
            var json = await response.Content.ReadAsByteArrayAsync(limit);
            return json.AsSpan().Trim("\n"u8).IsEmpty ? null : JsonNode.Parse(json);
        }, ct);

    /// <summary>Forwards a slow request that has no body. Only the client limits its duration.</summary>
    public async Task<JsonNode> CallForClientAsync(HttpContext http, HttpMethod method, string target)
    {
        var ct = http.RequestAborted;
        using var request = await CreateRequestAsync(method, target, http.Version(), ct);
        using var response = await SendAsync(request, ct);
        await RequireSuccessAsync(response, ct);
        return JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(ct)) ?? new JsonObject();
    }

    public async Task<JsonNode> GetAsync(string target, CancellationToken ct, int version = ApiVersions.Newest) =>
        await CallAsync(HttpMethod.Get, target, null, ct, version) ?? new JsonArray();

    /// <returns>null when the engine has no such object</returns>
    public async Task<JsonNode?> FindAsync(string target, CancellationToken ct, int version = ApiVersions.Newest)
    {
        try
        {
            return await GetAsync(target, ct, version);
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound)
        {
            return null;
        }
    }

    public async Task<IReadOnlyList<EngineNetwork>> ListNetworksAsync(CancellationToken ct) =>
        _networks = [.. (await GetAsync("/networks", ct)).Items().Select(EngineNetwork.Read)];

    public static async Task RequireSuccessAsync(HttpResponseMessage response, CancellationToken ct)
    {
        if (response.IsSuccessStatusCode)
            return;
        var text = await response.Content.ReadAsStringAsync(ct);
        var isJson = response.Content.Headers.ContentType?.MediaType == Respond.JsonType && text.Length > 0;
        throw new ApiException(
            Math.Max((int)response.StatusCode, StatusCodes.Status400BadRequest),
            isJson ? JsonNode.Parse(text).Text("message") : text.Trim());
    }

    public ApiException Unreachable(string reason)
    {
        _version = 0;
        return ApiException.Unavailable(
            $"cannot reach the Docker engine of {Name}: {reason}", ErrorCodes.EngineUnreachable);
    }

    public void Dispose() => _pool.Dispose();

    private static HttpMessageInvoker CreateClient(Func<CancellationToken, ValueTask<Stream>> connect) => new(
        new SocketsHttpHandler
        {
            ConnectCallback = (_, ct) => connect(ct),
            RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8, // as Kestrel has decoded them
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            // An idle connection to another node occupies one of its streams.
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(15),
            // Do not drain an abandoned response: a streaming one may never end.
            MaxResponseDrainSize = 0,
        });

    private async Task<int> OldestVersionAsync(CancellationToken ct)
    {
        if (_oldestVersion == 0
            && Version.TryParse((await GetAsync("/version", ct)).Text("MinAPIVersion"), out var min))
            _oldestVersion = min.Minor;
        return _oldestVersion;
    }

    private async Task<int> ReadVersionAsync(CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://docker/_ping");
        using var response = await SendAsync(request, _pool, ct);
        await response.Content.LoadIntoBufferAsync(ct);
        await RequireSuccessAsync(response, ct);
        var headers = response.Headers.NonValidated;
        if (headers.TryGetValues("Server", out var server) && server.ToString() != _server)
            (_server, _oldestVersion) = (server.ToString(), 0);
        _builderVersion = headers.TryGetValues("Builder-Version", out var builder) ? builder.ToString() : "1";
        return headers.TryGetValues("Api-Version", out var text) && Version.TryParse(text.ToString(), out var version)
            ? Math.Min(version.Minor, ApiVersions.Newest)
            : throw Unreachable("the server on its socket is not a Docker engine");
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, HttpMessageInvoker client, CancellationToken ct)
    {
        request.Headers.TryAddWithoutValidation("Via", Via);
        try
        {
            return await client.SendAsync(request, ct);
        }
        catch (Exception e) when (e is HttpRequestException or ObjectDisposedException)
        {
            ct.ThrowIfCancellationRequested();
            throw Unreachable(e is HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded }
                ? "it is not running, or closed the connection"
                : e.GetBaseException().Message);
        }
    }

    private async Task<T> WithTimeoutAsync<T>(
        TimeSpan timeout, Func<CancellationToken, Task<T>> call, CancellationToken ct)
    {
        using var deadline = new Deadline(timeout, time, ct);
        try
        {
            return await call(deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw Unreachable($"no response within {timeout.TotalSeconds:0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException)
        {
            throw Unreachable(e.GetBaseException().Message);
        }
    }
}
