using System.Text.Json.Nodes;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Keys in Consul's KV store, each held by a session that deletes it when it expires.</summary>
internal sealed class ConsulSource(DiscoverySettings settings, TimeProvider time) : IDiscoverySource, IManagerRegistry
{
    private readonly StoreHttp _http = new(settings, time);
    private readonly string _folder = $"kv/{settings.Location}/managers/";
    private string? _session;

    public Task<DiscoveredAddresses> ListAsync(CancellationToken ct) => _http.OnAnyEndpointAsync(async endpoint =>
    {
        var pairs = await CallAsync(endpoint, HttpMethod.Get, $"{_folder}?recurse=true", body: null, ct);
        // Consul's web UI stores a folder as a key without a value.
        return DiscoveredAddresses.From((pairs?.AsArray() ?? [])
            .Where(pair => pair?["Key"]?.GetValue<string>() is not [.., '/']).Select(ValueOf));
    });

    public Task<bool> RegisterAsync(ManagerRegistration entry, CancellationToken ct) =>
        _http.OnAnyEndpointAsync(async endpoint =>
        {
            if (_session is null
                || await CallAsync(endpoint, HttpMethod.Put, $"session/renew/{_session}", body: null, ct) is null)
                _session = await CreateSessionAsync(endpoint, entry, ct);
            var key = _folder + entry.NodeId;
            var stored = (await CallAsync(endpoint, HttpMethod.Get, key, body: null, ct))?[0];
            var holder = stored?["Session"]?.GetValue<string>();
            if (holder == _session && ValueOf(stored) == entry.Address)
                return true;
            // After a restart, the previous session still holds the key.
            if (holder is not null && holder != _session)
                await CallAsync(endpoint, HttpMethod.Delete, key, body: null, ct);
            var acquired = await CallAsync(endpoint, HttpMethod.Put, $"{key}?acquire={_session}", entry.Address, ct);
            return acquired?.GetValue<bool>() == true ? true : throw new DiscoveryException("the key is locked");
        });

    public Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct)
    {
        _session = null;
        return _http.OnAnyEndpointAsync(
            endpoint => CallAsync(endpoint, HttpMethod.Delete, _folder + entry.NodeId, body: null, ct));
    }

    private async Task<string> CreateSessionAsync(string endpoint, ManagerRegistration entry, CancellationToken ct)
    {
        var session = new JsonObject
        {
            ["Name"] = $"swarmnet manager {entry.NodeId}",
            ["TTL"] = $"{(long)settings.Ttl.TotalSeconds}s",
            ["Behavior"] = "delete",
            ["LockDelay"] = "1ms", // the default would block the key for 15 s after a lost session
        };
        var created = await CallAsync(endpoint, HttpMethod.Put, "session/create", session.ToJsonString(), ct);
        return Uri.EscapeDataString(
            created?["ID"]?.GetValue<string>() ?? throw new DiscoveryException("Consul created no session"));
    }

    /// <returns>null if the key or the session does not exist</returns>
    private Task<JsonNode?> CallAsync(
        string endpoint, HttpMethod method, string path, string? body, CancellationToken ct)
    {
        var request = new StoreRequest(method, $"/v1/{path}", body)
        {
            TokenHeader = "X-Consul-Token",
            Secret = settings.Option("token-file") is { } file ? SettingFile.ReadSecret(file, "the token-file") : null,
            // The 404 of a proxy or of another server lacks this header, and must not hide the other endpoints.
            AllowsNotFound = response => path.StartsWith("session/renew/", StringComparison.Ordinal)
                || response.Headers.Contains("X-Consul-Index"),
        };
        return _http.SendAsync(endpoint, request, ct);
    }

    private static string? ValueOf(JsonNode? pair) => StoreHttp.Decode(pair?["Value"]);
}
