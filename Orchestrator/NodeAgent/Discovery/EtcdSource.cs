using System.Text;
using System.Text.Json.Nodes;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Keys with leases in etcd, through its v3 JSON gateway.</summary>
internal sealed class EtcdSource(DiscoverySettings settings, TimeProvider time) : IDiscoverySource, IManagerRegistry
{
    private readonly StoreHttp _http = new(settings, time);
    private readonly string _folder = $"/{settings.Location}/managers";
    private volatile string? _token;
    private string? _lease;

    public Task<DiscoveredAddresses> ListAsync(CancellationToken ct) => _http.OnAnyEndpointAsync(async endpoint =>
    {
        // '0' is the character after '/'.
        var range = new JsonObject { ["key"] = Encode($"{_folder}/"), ["range_end"] = Encode($"{_folder}0") };
        var response = await CallAsync(endpoint, "kv/range", range, ct);
        return DiscoveredAddresses.From((response["kvs"]?.AsArray() ?? []).Select(ValueOf));
    });

    public Task<bool> RegisterAsync(ManagerRegistration entry, CancellationToken ct) =>
        _http.OnAnyEndpointAsync(async endpoint =>
        {
            if (_lease is null || !await RenewAsync(endpoint, _lease, ct))
            {
                var grant = new JsonObject { ["TTL"] = (long)settings.Ttl.TotalSeconds };
                _lease = (await CallAsync(endpoint, "lease/grant", grant, ct))["ID"]?.GetValue<string>()
                    ?? throw new DiscoveryException("etcd granted no lease");
            }
            // Each write adds a revision, which etcd keeps until it is compacted: write only what is missing.
            var stored = (await CallAsync(endpoint, "kv/range", KeyOf(entry), ct))["kvs"]?[0];
            if (ValueOf(stored) != entry.Address || stored?["lease"]?.GetValue<string>() != _lease)
            {
                var put = KeyOf(entry);
                (put["value"], put["lease"]) = (Encode(entry.Address), _lease);
                await CallAsync(endpoint, "kv/put", put, ct);
            }
            return true;
        });

    public Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct)
    {
        _lease = null;
        return _http.OnAnyEndpointAsync(endpoint => CallAsync(endpoint, "kv/deleterange", KeyOf(entry), ct));
    }

    /// <summary>For an expired lease, the response has status 200 and no TTL.</summary>
    private async Task<bool> RenewAsync(string endpoint, string lease, CancellationToken ct)
    {
        var response = await CallAsync(endpoint, "lease/keepalive", new JsonObject { ["ID"] = lease }, ct);
        return response["result"]?["TTL"]?.GetValue<string>() is [>= '1' and <= '9', ..];
    }

    private async Task<JsonNode> CallAsync(string endpoint, string route, JsonObject body, CancellationToken ct)
    {
        if (settings.Option("username") is not { } user)
            return await PostAsync(endpoint, route, body, token: null, ct);
        if (_token is { } token)
        {
            try
            {
                return await PostAsync(endpoint, route, body, token, ct);
            }
            catch (DiscoveryException)
            {
                // Tokens expire, and some versions of etcd report that by closing the connection.
                _token = null;
            }
        }
        var password = SettingFile.ReadSecret(settings.Option("password-file")!, "the password-file");
        var login = new JsonObject { ["name"] = user, ["password"] = password }.ToJsonString();
        var response = await _http.SendAsync(
            endpoint, new StoreRequest(HttpMethod.Post, "/v3/auth/authenticate", login) { Secret = password }, ct);
        _token = token = response?["token"]?.GetValue<string>() is { } issued && !issued.Any(char.IsControl)
            ? issued
            : throw new DiscoveryException("etcd issued no token");
        return await PostAsync(endpoint, route, body, token, ct);
    }

    private async Task<JsonNode> PostAsync(
        string endpoint, string route, JsonObject body, string? token, CancellationToken ct)
    {
        var request = new StoreRequest(HttpMethod.Post, $"/v3/{route}", body.ToJsonString())
        {
            TokenHeader = "Authorization", Secret = token,
        };
        return await _http.SendAsync(endpoint, request, ct) ?? throw new DiscoveryException("the response is empty");
    }

    private JsonObject KeyOf(ManagerRegistration entry) => new() { ["key"] = Encode($"{_folder}/{entry.NodeId}") };

    private static string? ValueOf(JsonNode? pair) => StoreHttp.Decode(pair?["value"]);

    private static string Encode(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
}
