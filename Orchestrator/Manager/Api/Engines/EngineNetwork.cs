using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;

namespace Orchestrator.Manager.Api.Engines;

/// <param name="ClusterId">the id of the cluster network that it implements; empty for a local network</param>
internal sealed record EngineNetwork(string Id, string Name, string ClusterId)
{
    /// <summary>It belongs to the engine's own Swarm mode.</summary>
    public bool IsOfSwarmMode { get; init; }

    public static EngineNetwork Read(JsonNode network) =>
        new(network.Text("Id"), network.Text("Name"), network.Field("Labels").Text(LabelNames.NetworkId))
        {
            IsOfSwarmMode = network.Text("Scope") == PredefinedNetworks.SwarmScope,
        };

    /// <param name="text">a name, an id, or a prefix of an id</param>
    public bool IsNamed(string text) => Name == text || HasPrefix(Id, text) || HasPrefix(ClusterId, text);

    private static bool HasPrefix(string id, string text) =>
        text.Length >= PredefinedNetworks.ShortId && id.StartsWith(text, StringComparison.Ordinal);
}

/// <summary>Maps each engine's own id of a cluster network to the cluster's id, which is all clients see.</summary>
/// <remarks>Clients can then compare the networks of containers, tasks and services.</remarks>
internal static class NetworkIds
{
    /// <summary>For the first network, the node's router and driver have to start.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public static async Task<string> ToClientAsync(
        EngineView view, NodeEngine engine, string id, CancellationToken ct) =>
        ToClient(view, await NetworksWithAsync(engine, [id], ct), id);

    /// <summary>Replaces the engine's ids in listed or inspected containers.</summary>
    public static async Task ToClientAsync(
        EngineView view, NodeEngine engine, IEnumerable<JsonNode> containers, CancellationToken ct)
    {
        JsonObject[] endpoints =
        [
            .. containers.SelectMany(container => container.Field("NetworkSettings").Field("Networks").Members())
                .Select(member => member.Value).OfType<JsonObject>()
                .Where(endpoint => endpoint.Text("NetworkID").Length > 0),
        ];
        var networks = await NetworksWithAsync(engine, endpoints.Select(endpoint => endpoint.Text("NetworkID")), ct);
        foreach (var endpoint in endpoints)
            endpoint["NetworkID"] = ToClient(view, networks, endpoint.Text("NetworkID"));
    }

    /// <summary>The cluster's network with this name, id or short id.</summary>
    public static SwarmNetwork? InCluster(StateSnapshot? state, string text)
    {
        if (state is null)
            return null;
        if (Lookups.HasNetwork(state, text))
            return Lookups.Network(state, text);
        return text.Length < PredefinedNetworks.ShortId
            ? null
            : state.Networks.Values.FirstOrDefault(network => network.Key.StartsWith(text, StringComparison.Ordinal));
    }

    /// <summary>The engine's name for a network that a container is to join.</summary>
    /// <param name="state">null on a worker</param>
    public static async Task<string> ToEngineAsync(
        NodeEngine engine, StateSnapshot? state, string text, TimeProvider time, CancellationToken ct)
    {
        if (PredefinedNetworks.NameOf(text) is { } predefined)
            return predefined;
        if (InCluster(state, text) is not { } wanted)
            return (await engine.ListNetworksAsync(ct)).FirstOrDefault(network => network.IsNamed(text))?.Name ?? text;
        RequireAttachable(wanted);
        for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < WaitTimeout;)
        {
            if ((await engine.ListNetworksAsync(ct)).FirstOrDefault(network => network.ClusterId == wanted.Key)
                is { } found)
                return found.Name;
            await Task.Delay(PollInterval, time, ct);
        }
        throw ApiException.Unavailable(
            $"the Docker engine of {engine.Name} does not have network {text} yet: run 'swarmnet doctor' there");
    }

    public static void RequireAttachable(SwarmNetwork network)
    {
        if (!network.Spec.Attachable)
            throw ApiException.Forbidden($"network {network.Spec.Name} is not manually attachable: containers can "
                + "join only networks that were created with --attachable");
    }

    /// <summary>The cached networks, or a fresh list if the cache lacks one of the ids.</summary>
    private static async Task<IReadOnlyList<EngineNetwork>> NetworksWithAsync(
        NodeEngine engine, IEnumerable<string> ids, CancellationToken ct)
    {
        var cached = engine.KnownNetworks;
        return ids.ToHashSet().IsSubsetOf(cached.Select(network => network.Id))
            ? cached
            : await engine.ListNetworksAsync(ct);
    }

    private static string ToClient(EngineView view, IReadOnlyList<EngineNetwork> networks, string id) =>
        networks.FirstOrDefault(network => network.Id == id) switch
        {
            { ClusterId: { Length: > 0 } cluster } => cluster,
            { Name: var name } when view.IsCluster && PredefinedNetworks.Find(name, "") is { } shared => shared.Id,
            _ => id,
        };
}
