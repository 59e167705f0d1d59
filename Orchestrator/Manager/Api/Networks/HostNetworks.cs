using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Presents one engine's networks as a Docker Swarm node would.</summary>
internal static class HostNetworks
{
    /// <summary>A worker lists only the cluster networks that exist on its engine.</summary>
    public static async Task ListAsync(HttpContext http, ApiContext context, NodeEngine engine)
    {
        var state = context.ManagerFor(http)?.State;
        var listed = (await engine.GetAsync("/networks", http.RequestAborted, http.Version())).Items()
            .Where(network => state is null || EngineNetwork.Read(network).ClusterId.Length == 0)
            .Select(network => ToClient(network, context.Node).Deserialize(WireJson.Default.NetworkDto)!);
        await NetworkList.RespondAsync(http, state, listed);
    }

    public static async Task InspectAsync(HttpContext http, ApiContext context, NodeEngine engine)
    {
        var (text, scope, ct) = (http.RouteText("id"), http.Argument("scope"), http.RequestAborted);
        var id = (await engine.ListNetworksAsync(ct)).FirstOrDefault(network => network.IsNamed(text))?.Id ?? text;
        var found = ToClient(
            await engine.GetAsync($"/networks/{Uri.EscapeDataString(id)}", ct, http.Version()), context.Node);
        await JsonTree.RespondAsync(http, scope.Length == 0 || scope == found.Text("Scope")
            ? found
            : throw ApiException.Missing($"network {text} not found in the scope {scope}"));
    }

    /// <param name="action"><c>connect</c> or <c>disconnect</c></param>
    public static async Task AttachAsync(HttpContext http, ApiContext context, string action)
    {
        var (body, ct) = (await JsonTree.ReadAsync(http), http.RequestAborted);
        var container = await ContainerLocator.FindAsync(context.Engines.For(http), body.Text("Container"), ct);
        var manager = context.ManagerFor(http);
        var network = await NetworkIds.ToEngineAsync(
            container.Engine, manager?.State.In(manager.Namespace), http.RouteText("id"), context.Time, ct);
        body.Set("Container", container.Id);
        (body.Field("EndpointConfig") as JsonObject)?.Remove("NetworkID");
        await container.Engine.ForwardAsync(http, $"/networks/{Uri.EscapeDataString(network)}/{action}", body);
    }

    private static JsonNode ToClient(JsonNode network, ILocalNode node)
    {
        if (EngineNetwork.Read(network) is not { ClusterId.Length: > 0 } clusterNetwork)
            return network;
        (network["Id"], network["Scope"]) = (clusterNetwork.ClusterId, PredefinedNetworks.SwarmScope);
        var routed = node.FindNetwork(new NetworkId(clusterNetwork.ClusterId));
        (network["Ingress"], network["Attachable"]) = (routed?.Ingress ?? false, routed?.Attachable ?? false);
        network["Labels"] = network.Map("Labels").RemoveRange([LabelNames.ClusterId, LabelNames.NetworkId]).ToJson();
        if (network.Text("Driver") == "swarmnet")
        {
            network["Driver"] = NetworkSpec.Overlay;
            network["Internal"] = routed?.Internal ?? false;
            (string? Subnet, string? Gateway)[] pools =
                [(routed?.Subnet, routed?.Gateway), (routed?.Subnet6, routed?.Gateway6)];
            network["IPAM"] = new JsonObject
            {
                ["Driver"] = "default",
                ["Config"] = pools.Where(pool => !string.IsNullOrEmpty(pool.Subnet))
                    .Select(pool => new JsonObject { ["Subnet"] = pool.Subnet, ["Gateway"] = pool.Gateway }).ToJson(),
            };
        }
        return network;
    }
}
