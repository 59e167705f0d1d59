using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Plugins;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>The discovery extension point. The URL's scheme names the plugin.</summary>
internal sealed class PluginSource(DiscoverySettings settings, IPlugins plugins)
    : IDiscoverySource, IManagerRegistry, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private ILocalPlugin? _plugin;
    private bool _isDisposed;

    public async Task<DiscoveredAddresses> ListAsync(CancellationToken ct)
    {
        var response = EnsureSuccess(await CallAsync("list", [], ct));
        try
        {
            using var document = JsonDocument.Parse(response.Body);
            return DiscoveredAddresses.From(document.RootElement.GetProperty("addresses").EnumerateArray()
                .Select(entry => entry.ValueKind == JsonValueKind.String ? entry.GetString() : null));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new DiscoveryException($"plugin {settings.Scheme} did not respond with a list named \"addresses\"");
        }
    }

    public async Task<bool> RegisterAsync(ManagerRegistration entry, CancellationToken ct)
    {
        var body = BodyOf(entry);
        body["ttlSeconds"] = (long)settings.Ttl.TotalSeconds;
        var response = await CallAsync("register", body, ct);
        return response.Status != 404 && EnsureSuccess(response).IsSuccess;
    }

    public async Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct)
    {
        if (await CallAsync("deregister", BodyOf(entry), ct) is { Status: not 404 } response)
            EnsureSuccess(response);
    }

    public ValueTask DisposeAsync()
    {
        lock (_lock)
            _isDisposed = true;
        return _plugin?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private async Task<PluginResponse> CallAsync(string route, JsonObject body, CancellationToken ct)
    {
        body["url"] = settings.Url;
        var call = new PluginCall($"/v1/discovery/{route}", Encoding.UTF8.GetBytes(body.ToJsonString()))
        {
            Timeout = TimeSpan.FromSeconds(10),
        };
        try
        {
            return await Start().CallAsync(call, ct);
        }
        catch (PluginUnavailableException e)
        {
            throw new DiscoveryException(e.Message);
        }
    }

    /// <summary>Starts lazily: an idle worker needs no process, and the plugin may be installed later.</summary>
    private ILocalPlugin Start()
    {
        lock (_lock)
            return _isDisposed
                ? throw new DiscoveryException("the daemon is stopping")
                : _plugin ??= plugins.StartLocal(settings.Scheme, ExtensionPoints.Discovery, settings.Options);
    }

    private PluginResponse EnsureSuccess(PluginResponse response) =>
        response.IsSuccess ? response : throw new DiscoveryException($"plugin {settings.Scheme}: {response.Error}");

    private static JsonObject BodyOf(ManagerRegistration entry) =>
        new() { ["nodeId"] = entry.NodeId, ["address"] = entry.Address };
}
