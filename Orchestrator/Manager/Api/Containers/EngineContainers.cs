using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Creates a container on one engine, which has its own network names and may have an older API.</summary>
internal static class EngineContainers
{
    /// <summary>The first API version that accepts several networks at creation.</summary>
    private const int SeveralNetworks = 44;

    public static async Task<JsonNode> CreateAsync(
        HttpContext http, ApiContext context, NodeEngine engine, JsonObject body, CancellationToken ct)
    {
        var version = await engine.VersionAsync(ct);
        if (http.Version() > version)
            RequireSupport(body, engine, version);
        await ContainerVolumes.MountCurrentAsync(new EngineGuard(context, engine), body, ct);
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var network in ContainerRequest.NetworkNames(body))
            names[network] = await NetworkIds.ToEngineAsync(
                engine, context.Manager?.Store.Current, network, context.Time, ct);
        if (body.Field("HostConfig") is JsonObject host && names.TryGetValue(host.Text("NetworkMode"), out var mode))
            host.Set("NetworkMode", mode);
        var later = RenameEndpoints(body, names, version < SeveralNetworks ? 1 : int.MaxValue);
        var created = await engine.CallAsync(HttpMethod.Post, http.Target(), body, ct, http.Version())
            ?? throw engine.Unreachable("its response is empty");
        try
        {
            foreach (var (network, endpoint) in later)
                await engine.CallAsync(HttpMethod.Post, $"/networks/{Uri.EscapeDataString(network)}/connect",
                    new JsonObject { ["Container"] = created.Text("Id"), ["EndpointConfig"] = endpoint }, ct);
            return created;
        }
        catch (ApiException)
        {
            await engine.CallAsync(HttpMethod.Delete, $"/containers/{created.Text("Id")}?v=1", null, ct);
            throw;
        }
    }

    /// <returns>the endpoints beyond the limit, which are removed from the body</returns>
    private static List<(string Network, JsonNode? Endpoint)> RenameEndpoints(
        JsonObject body, Dictionary<string, string> names, int limit)
    {
        List<(string, JsonNode?)> later = [];
        if (ContainerRequest.EndpointsOf(body) is not JsonObject endpoints)
            return later;
        var (primary, all) = (body.Field("HostConfig").Text("NetworkMode"), endpoints.Members());
        endpoints.Clear();
        foreach (var (name, endpoint) in all.Select(e => (Name: names.GetValueOrDefault(e.Key, e.Key), e.Value))
            .OrderBy(e => e.Name != primary))
        {
            (endpoint as JsonObject)?.Remove("NetworkID");
            if (endpoints.Count < limit)
                endpoints[name] = endpoint;
            else
                later.Add((name, endpoint));
        }
        return later;
    }

    /// <summary>An engine ignores the fields of later API versions.</summary>
    private static void RequireSupport(JsonObject body, NodeEngine engine, int version)
    {
        var (host, endpoints) = (body.Field("HostConfig"), ContainerRequest.EndpointsOf(body).Members());
        var mounts = host.Field("Mounts").Items();
        Require(43, "annotations", host.Field("Annotations").Members().Length > 0);
        Require(44, "a health check's start interval", body.Field("Healthcheck").Number("StartInterval") > 0);
        Require(44, "a MAC address", endpoints.Any(endpoint => endpoint.Value.Text("MacAddress").Length > 0));
        Require(44, "bind-recursive=readonly",
            mounts.Any(mount => mount.Field("BindOptions").IsTrue("ReadOnlyForceRecursive")));
        Require(45, "volume-subpath", mounts.Any(mount => mount.Field("VolumeOptions").Text("Subpath").Length > 0));
        Require(48, "gw-priority", endpoints.Any(endpoint => endpoint.Value.Number("GwPriority") != 0));

        void Require(int needed, string feature, bool isUsed)
        {
            if (isUsed && version < needed)
                throw ApiException.Bad($"{feature} requires API {ApiVersions.Text(needed)} in this request, but the "
                    + $"Docker engine of {engine.Name} has API {ApiVersions.Text(version)}: upgrade that engine");
        }
    }
}
