using System.Text.Json;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Serves one <c>network create</c>, either on this host's Docker engine or in the cluster.</summary>
internal sealed class NetworkCreation(HttpContext http, ApiContext context)
{
    private readonly HostEngine _host = new(http, context);

    /// <summary>Creates a network of a deployment, whose dry run must not reach an engine.</summary>
    public static Task<NetworkCreateResponseDto> StageAsync(
        ApiContext context, ManagerContext dryRun, NetworkCreateDto sent, CancellationToken ct)
    {
        var network = WithDefaults(sent, isForOneEngine: false);
        if (NetworkMapper.IsEngineLocal(network))
        {
            NetworkPrivileges.RequireLocal(dryRun.Caller);
            throw ApiException.Bad("a deployment cannot create a network of one engine: set Scope to swarm");
        }
        RequireNoNodePrefix(network.Name ?? "", () => context.Engines.OfCluster(dryRun));
        return CreateInClusterAsync(context, dryRun, network, ct);
    }

    public async Task RunAsync()
    {
        var sent = await RequestBody.ReadAsync(http, WireJson.Default.NetworkCreateDto);
        var network = WithDefaults(sent, isForOneEngine: _host.ForwardTarget() is not null);
        var (name, isLocal) = (network.Name ?? "", NetworkMapper.IsEngineLocal(network));
        if (isLocal)
            NetworkPrivileges.RequireLocal(Caller.Of(http));
        RequireNoNodePrefix(name, () => context.Engines.For(http));
        if (_host.ForwardTarget(name) is { } engine && isLocal)
        {
            var body = JsonSerializer.SerializeToNode(network, WireJson.Default.NetworkCreateDto)!;
            body["CheckDuplicate"] = true; // implied only from Engine 25 on
            await engine.ForwardAsync(http, body: body);
        }
        else if (context.Node.Networks is { } localNetworks && isLocal)
        {
            if (_host.IsHiddenByClusterNetwork(name))
                throw ApiException.Conflict($"network with name {name} already exists");
            await RespondAsync(await localNetworks.CreateAsync(network, http.RequestAborted));
        }
        else // also rejects a local network on a host without Docker
        {
            var manager = context.RequireManager(http);
            await RequireNameFreeAsync(context, manager, network, http.RequestAborted);
            await RespondAsync(await CreateInClusterAsync(context, manager, network, http.RequestAborted));
        }
    }

    /// <summary>Containers find an attachable overlay by its name in their engine, so they would join the engine's own
    /// network of that name. One of Swarm mode does not count, because an import keeps its name.</summary>
    public static async Task RequireNameFreeAsync(
        ApiContext context, ManagerContext manager, NetworkCreateDto network, CancellationToken ct)
    {
        if (network is not { Attachable: true, Driver: null or "" or NetworkSpec.Overlay, Name: { } name })
            return;
        var engineName = EngineNames.Of(manager.Namespace, name);
        var lists = await context.Engines.OfCluster(manager)
            .CallAllAsync(engine => engine.ListNetworksAsync(ct), EngineView.ListTimeout, ct);
        foreach (var (engine, networks) in lists.Found)
            if (networks.Any(own => own is { ClusterId: "", IsOfSwarmMode: false } && own.Name == engineName))
                throw ApiException.Conflict($"the engine of node {engine.Name} has a network {engineName} of its own: "
                    + $"choose another name, or first run docker network rm {engineName} there");
    }

    /// <summary>The default driver is bridge on one engine, and an attachable overlay on a cluster.</summary>
    private static NetworkCreateDto WithDefaults(NetworkCreateDto network, bool isForOneEngine)
    {
        if (!string.IsNullOrEmpty(network.Driver) || network.Scope == PredefinedNetworks.SwarmScope || network.Ingress)
            return network;
        var isLocal = isForOneEngine || network.Scope == PredefinedNetworks.LocalScope;
        return isLocal ? network with { Driver = "bridge" } : network with { Attachable = true };
    }

    private static void RequireNoNodePrefix(string name, Func<EngineView> engines)
    {
        if (name.Split('/', 2) is [var node, _] && engines().Find(node) is not null)
            throw ApiException.Bad($"Name: a network cannot be created on another node: create it on {node} itself, "
                + "or use an overlay network");
    }

    private static async Task<NetworkCreateResponseDto> CreateInClusterAsync(
        ApiContext context, ManagerContext manager, NetworkCreateDto network, CancellationToken ct)
    {
        var spec = NetworkMapper.FromDto(network);
        TextChecks.RequireEffective(IneffectiveLabels.OfNetwork(spec.Labels));
        var id = await NetworkWrites.CreateAsync(manager, spec, ct);
        var warning = SpecWarnings.Of(spec, manager.State);

        // The caller's next command may be `docker run --network`, which needs the network on this host's engine.
        var waitsForEngine = spec is { Attachable: true, Driver: NetworkSpec.Overlay } && !manager.IsDryRun;
        if (waitsForEngine && context.Node.Networks is { } local && !await local.WaitForAsync(id, manager.Time, ct))
            warning += (warning.Length > 0 ? "; " : "")
                + "this host's Docker engine does not have the network yet: run 'swarmnet doctor'";
        return new NetworkCreateResponseDto { Id = id.Value, Warning = warning };
    }

    private Task RespondAsync(NetworkCreateResponseDto created) =>
        Respond.JsonAsync(http, StatusCodes.Status201Created, created, WireJson.Default.NetworkCreateResponseDto);
}
