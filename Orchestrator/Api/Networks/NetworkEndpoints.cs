using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Engines;
using Orchestrator.Api.Http;
using Orchestrator.Api.Services.Specs;
using Orchestrator.Model;
using Orchestrator.Security.Access;

namespace Orchestrator.Api.Networks;

/// <summary>Networks of the cluster, and those that this node has of its own.</summary>
internal sealed class NetworkEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/networks", ListAsync).Requires(Verb.Read, "network");
        routes.MapGet("/networks/{id}", InspectAsync).Requires(Verb.Read, "network");
        routes.MapPost("/networks/create", CreateAsync).Requires(Verb.Create, "network");
        routes.MapPost("/networks/prune", PruneAsync).Requires(Verb.Prune, "network");
        routes.MapDelete("/networks/{id}", RemoveAsync).Requires(Verb.Delete, "network");
        routes.MapPost("/networks/{id}/connect", http => HostNetworks.AttachAsync(http, context, "connect"))
            .Requires(Verb.Update, "network");
        routes.MapPost("/networks/{id}/disconnect", http => HostNetworks.AttachAsync(http, context, "disconnect"))
            .Requires(Verb.Update, "network");
    }

    /// <summary>Those of the cluster are known to managers.</summary>
    private async Task ListAsync(HttpContext http)
    {
        if (HostEngine(http) is { } host)
        {
            await HostNetworks.ListAsync(http, context, host);
            return;
        }
        var local = context.Node.Networks is { } engine ? await engine.ListAsync(http.RequestAborted) : [];
        IReadOnlyList<NetworkDto> list = [.. NetworkList.Find(context.Manager?.Store.Current, local, http)];
        await Respond.JsonAsync(http, list, WireJson.Default.IReadOnlyListNetworkDto);
    }

    private async Task InspectAsync(HttpContext http)
    {
        var (name, scope) = (http.RouteText("id"), http.Argument("scope"));
        // A client asks for a predefined network in the swarm's scope before it attaches a service to it.
        if (HostEngine(http) is { } host && !IsInCluster(name)
            && (context.Manager is null || scope != PredefinedNetworks.SwarmScope))
        {
            await HostNetworks.InspectAsync(http, context, host);
            return;
        }
        var network = PredefinedNetworks.Find(name, scope)
            ?? (scope is "" or PredefinedNetworks.LocalScope ? await FindLocalAsync(name, http.RequestAborted) : null)
            ?? OfCluster(http, name, scope);
        await Respond.JsonAsync(http, network, WireJson.Default.NetworkDto);
    }

    /// <summary>One that this node's engine has of its own, unless the cluster has one of that name.</summary>
    private async Task<NetworkDto?> FindLocalAsync(string text, CancellationToken ct)
    {
        if (context.Node.Networks is not { } engine
            || (context.Manager is { } manager && Lookups.HasNetwork(manager.State, text)))
            return null;
        return (await engine.ListAsync(ct)).FirstOrDefault(network => network.Name == text
            || (text.Length >= PredefinedNetworks.ShortId && network.Id.StartsWith(text, StringComparison.Ordinal)));
    }

    private NetworkDto OfCluster(HttpContext http, string name, string scope)
    {
        if (scope == PredefinedNetworks.LocalScope)
            throw ApiException.Missing($"network {name} not found in the scope {scope}");
        var state = context.RequireManager(http).State;
        return NetworkMapper.Write(
            state, Lookups.Network(state, name), context.Node.Status.NodeId, http.Flag("verbose"));
    }

    private async Task CreateAsync(HttpContext http)
    {
        var network = WithDefaults(http, await RequestBody.ReadAsync(http, WireJson.Default.NetworkCreateDto));
        if (network.Name?.Split('/', 2) is [var node, _] && context.Engines.For(http).Find(node) is not null)
            throw ApiException.Bad($"Name: a network cannot be created on another node: create it on {node} itself, "
                + "or use an overlay network");
        if (HostEngine(http) is { } host && NetworkMapper.IsOfOneEngine(network) && !IsInCluster(network.Name ?? ""))
        {
            await host.ForwardAsync(
                http, body: JsonSerializer.SerializeToNode(network, WireJson.Default.NetworkCreateDto));
            return;
        }
        var created = context.Node.Networks is { } engine && NetworkMapper.IsOfOneEngine(network)
            ? await CreateLocalAsync(engine, network, http.RequestAborted)
            : await CreateAsync(http, network);
        await Respond.JsonAsync(
            http, StatusCodes.Status201Created, created, WireJson.Default.NetworkCreateResponseDto);
    }

    /// <summary>
    /// Without a driver, one engine creates a bridge and a cluster an overlay. Compose's containers must be able to
    /// join theirs.
    /// </summary>
    private NetworkCreateDto WithDefaults(HttpContext http, NetworkCreateDto network) =>
        !string.IsNullOrEmpty(network.Driver) || network.Scope == PredefinedNetworks.SwarmScope || network.Ingress
            ? network
        : HostEngine(http) is not null || network.Scope == PredefinedNetworks.LocalScope
            ? network with { Driver = "bridge" }
        : network with
        {
            Attachable = network.Attachable || Wire.Texts(network.Labels).ContainsKey("com.docker.compose.project"),
        };

    private async Task<NetworkCreateResponseDto> CreateAsync(HttpContext http, NetworkCreateDto network)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        var spec = NetworkMapper.Read(network);
        var id = await NetworkWrites.CreateAsync(manager, spec, ct);
        var warning = SpecWarnings.Of(spec, manager.State);

        // The caller's next command may be `docker run --network`.
        if (spec is { Attachable: true, Driver: NetworkSpec.Overlay } && context.Node.Networks is { } engine
            && !await engine.WaitForAsync(id, manager.Time, ct))
            warning += (warning.Length > 0 ? "; " : "")
                + "this host's Docker engine does not have the network yet: run 'swarmnet doctor'";
        return new NetworkCreateResponseDto { Id = id.Value, Warning = warning };
    }

    private Task<NetworkCreateResponseDto> CreateLocalAsync(
        ILocalNetworks engine, NetworkCreateDto network, CancellationToken ct) =>
        context.Manager is { } manager && Lookups.HasNetwork(manager.State, network.Name ?? "")
            ? throw ApiException.Conflict($"network with name {network.Name} already exists")
            : engine.CreateAsync(network, ct);

    private async Task RemoveAsync(HttpContext http)
    {
        var name = http.RouteText("id");
        if (PredefinedNetworks.NameOf(name) is { } own)
            throw new ApiException(
                StatusCodes.Status403Forbidden, $"{own} is a pre-defined network and cannot be removed",
                ErrorCodes.PredefinedNetwork);
        if (HostEngine(http) is { } host && !IsInCluster(name) && !await IsClusterCopyAsync(host, name, http))
        {
            await host.ForwardAsync(http);
            return;
        }
        if (await FindLocalAsync(name, http.RequestAborted) is { } local)
            await context.Node.Networks!.RemoveAsync(local.Id, http.RequestAborted);
        else
            await NetworkWrites.RemoveAsync(context.RequireManager(http), name, http.RequestAborted);
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    private async Task PruneAsync(HttpContext http)
    {
        if (context.Node.Status.Role == LocalNodeRole.Inactive && HostEngine(http) is { } host)
        {
            await host.ForwardAsync(http);
            return;
        }
        var manager = context.RequireManager(http);
        var filter = new PruneFilter(
            ListFilters.Of(http, "label", "label!", "until", "dangling"), manager.Time.GetUtcNow());
        var removed = await NetworkWrites.PruneAsync(manager, filter.Fits, http.RequestAborted);
        await Respond.JsonAsync(http, new NetworkPruneResponseDto { NetworksDeleted = Wire.OrNull(removed) },
            WireJson.Default.NetworkPruneResponseDto);
    }

    /// <summary>This host's engine, if the request addresses it rather than the cluster as a whole.</summary>
    private NodeEngine? HostEngine(HttpContext http) =>
        context.Engines.For(http) is { IsCluster: false, Engines: [var engine] } ? engine : null;

    private bool IsInCluster(string name) => NetworkIds.InCluster(context.Manager?.Store.Current, name) is not null;

    private static async Task<bool> IsClusterCopyAsync(NodeEngine engine, string name, HttpContext http) =>
        (await engine.ListNetworksAsync(http.RequestAborted)).Any(
            network => network.ClusterId.Length > 0 && network.IsNamed(name));
}
