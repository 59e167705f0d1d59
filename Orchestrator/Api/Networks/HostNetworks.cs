using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Orchestrator.Api.Containers;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Engines;
using Orchestrator.Api.Http;
using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Store;

namespace Orchestrator.Api.Networks;

/// <summary>The networks of one engine, as a node of Docker's Swarm mode shows them.</summary>
internal static class HostNetworks
{
    /// <param name="state">null on a worker, which shows only the cluster's networks that it has</param>
    public static async Task ListAsync(HttpContext http, NodeEngine engine, StateSnapshot? state)
    {
        var listed = (await engine.GetAsync("/networks", http.RequestAborted, http.Version())).Items()
            .Where(network => state is null || EngineNetwork.Read(network).ClusterId.Length == 0)
            .Select(network => ToClient(network).Deserialize(WireJson.Default.NetworkDto)!);
        IReadOnlyList<NetworkDto> list = [.. NetworkList.Filter(state, listed, http)];
        await Respond.JsonAsync(http, list, WireJson.Default.IReadOnlyListNetworkDto);
    }

    public static async Task InspectAsync(HttpContext http, NodeEngine engine)
    {
        var (text, scope, ct) = (http.RouteText("id"), http.Argument("scope"), http.RequestAborted);
        var id = (await engine.ListNetworksAsync(ct)).FirstOrDefault(network => network.IsNamed(text))?.Id ?? text;
        var found = ToClient(await engine.GetAsync($"/networks/{Uri.EscapeDataString(id)}", ct, http.Version()));
        await EngineJson.RespondAsync(http, scope.Length == 0 || scope == found.Text("Scope")
            ? found
            : throw ApiException.Missing($"network {text} not found in the scope {scope}"));
    }

    /// <param name="action"><c>connect</c> or <c>disconnect</c></param>
    public static async Task AttachAsync(HttpContext http, ApiContext context, string action)
    {
        var (body, ct) = (await EngineJson.ReadAsync(http), http.RequestAborted);
        var container = await ContainerLocator.FindAsync(context.Engines.For(http), body.Text("Container"), ct);
        var network = await NetworkIds.ToEngineAsync(
            container.Engine, context.Manager?.Store.Current, http.RouteText("id"), context.Time, ct);
        body.Set("Container", container.Id);
        (body.Field("EndpointConfig") as JsonObject)?.Remove("NetworkID");
        await container.Engine.ForwardAsync(http, $"/networks/{Uri.EscapeDataString(network)}/{action}", body);
    }

    private static JsonNode ToClient(JsonNode network)
    {
        if (EngineNetwork.Read(network) is not { ClusterId.Length: > 0 } ours)
            return network;
        (network["Id"], network["Scope"]) = (ours.ClusterId, PredefinedNetworks.SwarmScope);
        network["Ingress"] = ours.Name == "ingress";
        network["Labels"] = network.Map("Labels").RemoveRange([LabelNames.ClusterId, LabelNames.NetworkId]).ToJson();
        if (network.Text("Driver") == "swarmnet")
        {
            network["Driver"] = NetworkSpec.Overlay;
            network["IPAM"] = new JsonObject { ["Driver"] = "default", ["Config"] = new JsonArray() };
        }
        return network;
    }
}
