using System.Text.Json;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Serves one <c>network create</c>, either on this host's Docker engine or in the cluster.</summary>
internal sealed class NetworkCreation(HttpContext http, ApiContext context)
{
    private readonly HostEngine _host = new(http, context);

    public async Task RunAsync()
    {
        var network = WithDefaults(await RequestBody.ReadAsync(http, WireJson.Default.NetworkCreateDto));
        var (name, isLocal) = (network.Name ?? "", NetworkMapper.IsEngineLocal(network));
        if (isLocal)
            RequireLocalAllowed();
        if (name.Split('/', 2) is [var node, _] && context.Engines.For(http).Find(node) is not null)
            throw ApiException.Bad($"Name: a network cannot be created on another node: create it on {node} itself, "
                + "or use an overlay network");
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
            await RespondAsync(await CreateInClusterAsync(network));
    }

    /// <summary>The default driver is bridge on one engine, and an attachable overlay on a cluster.</summary>
    private NetworkCreateDto WithDefaults(NetworkCreateDto network)
    {
        if (!string.IsNullOrEmpty(network.Driver) || network.Scope == PredefinedNetworks.SwarmScope || network.Ingress)
            return network;
        var isLocal = _host.ForwardTarget() is not null || network.Scope == PredefinedNetworks.LocalScope;
        return isLocal ? network with { Driver = "bridge" } : network with { Attachable = true };
    }

    private void RequireLocalAllowed()
    {
        NetworkPrivileges.RequireLocal(Caller.Of(http));
        if (context.ManagerFor(http) is { IsDryRun: true }) // deployments are staged in a dry run
            throw ApiException.Bad("a deployment cannot create a network of one engine: set Scope to swarm");
    }

    private async Task<NetworkCreateResponseDto> CreateInClusterAsync(NetworkCreateDto network)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        var spec = NetworkMapper.FromDto(network);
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
