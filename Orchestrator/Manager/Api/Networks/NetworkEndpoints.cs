using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Docker's routes for cluster networks (swarm scope) and this host's Docker networks (local scope).</summary>
/// <remarks>A local network is handled in one of two ways. A non-manager, and the API socket that tasks mount, forward
/// the request to this host's Docker engine, unless it names a cluster network. On a manager's daemon socket, the
/// handler builds the response itself, and calls the engine through <see cref="ILocalNetworks"/>.
/// On a non-manager, <c>Manager</c> and <c>ManagerFor</c> are null, and <c>RequireManager</c> throws.</remarks>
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
        routes.MapPost("/swarmnet/v1/networks/{id}/share", http => ShareAsync(http, NetworkSharing.Share))
            .Requires(Verb.Update, "network");
        routes.MapPost("/swarmnet/v1/networks/{id}/unshare", http => ShareAsync(http, NetworkSharing.Unshare))
            .Requires(Verb.Update, "network");
    }

    private async Task ListAsync(HttpContext http)
    {
        if (EngineToForwardTo(http) is { } engine)
        {
            await HostNetworks.ListAsync(http, context, engine);
            return;
        }
        var local = UsableLocalNetworks(http) is { } networks ? await networks.ListAsync(http.RequestAborted) : [];
        IReadOnlyList<NetworkDto> list = [.. NetworkList.Find(context.ManagerFor(http)?.State, local, http)];
        await Respond.JsonAsync(http, list, WireJson.Default.IReadOnlyListNetworkDto);
    }

    private async Task InspectAsync(HttpContext http)
    {
        var (name, scope) = (http.RouteText("id"), http.Argument("scope"));
        // A client looks up a predefined network in swarm scope before it attaches a service to it.
        var isLocalLookup = context.Manager is null || scope != PredefinedNetworks.SwarmScope;
        if (EngineToForwardTo(http) is { } target && !IsClusterNetwork(http, name) && isLocalLookup)
        {
            await HostNetworks.InspectAsync(http, context, target);
            return;
        }
        var network = PredefinedNetworks.Find(name, scope)
            ?? (scope is "" or PredefinedNetworks.LocalScope ? await FindLocalAsync(http, name) : null)
            ?? FindInCluster(http, name, scope);
        // Only the engine knows the containers of a local network, and the subnet of its default bridge.
        var path = $"/networks/{PredefinedNetworks.NameOf(name) ?? network.Id}";
        if (network.Scope == PredefinedNetworks.LocalScope && await RespondingEngineAsync(http) is { } engine
            && await engine.FindAsync(path, http.RequestAborted, http.Version()) is { } inspected)
        {
            inspected["Id"] = network.Id;
            await JsonTree.RespondAsync(http, inspected);
            return;
        }
        await Respond.JsonAsync(http, network, WireJson.Default.NetworkDto);
    }

    private async Task<NetworkDto?> FindLocalAsync(HttpContext http, string text)
    {
        if (UsableLocalNetworks(http) is not { } localNetworks
            || (context.ManagerFor(http) is { } manager && Lookups.HasNetwork(manager.State, text)))
            return null;
        return (await localNetworks.ListAsync(http.RequestAborted)).FirstOrDefault(network => network.Name == text
            || (text.Length >= PredefinedNetworks.ShortId && network.Id.StartsWith(text, StringComparison.Ordinal)));
    }

    private NetworkDto FindInCluster(HttpContext http, string name, string scope)
    {
        if (scope == PredefinedNetworks.LocalScope)
            throw ApiException.Missing($"network {name} not found in the scope {scope}");
        var state = context.RequireManager(http).State;
        return NetworkMapper.ToDto(
            state, Lookups.Network(state, name), context.Node.Status.NodeId, http.Flag("verbose"));
    }

    private async Task CreateAsync(HttpContext http)
    {
        var network = WithDefaults(http, await RequestBody.ReadAsync(http, WireJson.Default.NetworkCreateDto));
        var isLocal = NetworkMapper.IsEngineLocal(network);
        if (isLocal)
            NetworkPrivileges.RequireLocal(Caller.Of(http));
        if (isLocal && context.ManagerFor(http) is { IsDryRun: true }) // deployments are staged in a dry run
            throw ApiException.Bad("a deployment cannot create a network of one engine: set Scope to swarm");
        if (network.Name?.Split('/', 2) is [var node, _] && context.Engines.For(http).Find(node) is not null)
            throw ApiException.Bad($"Name: a network cannot be created on another node: create it on {node} itself, "
                + "or use an overlay network");
        if (EngineToForwardTo(http) is { } engine && isLocal && !IsClusterNetwork(http, network.Name ?? ""))
        {
            var body = JsonSerializer.SerializeToNode(network, WireJson.Default.NetworkCreateDto)!;
            body["CheckDuplicate"] = true; // implied only from Engine 25 on
            await engine.ForwardAsync(http, body: body);
            return;
        }
        var created = context.Node.Networks is { } localNetworks && isLocal
            ? await CreateLocalAsync(http, localNetworks, network)
            : await CreateInClusterAsync(http, network);
        await Respond.JsonAsync(
            http, StatusCodes.Status201Created, created, WireJson.Default.NetworkCreateResponseDto);
    }

    /// <summary>The default driver is bridge on one engine, and an attachable overlay on a cluster.</summary>
    private NetworkCreateDto WithDefaults(HttpContext http, NetworkCreateDto network)
    {
        if (!string.IsNullOrEmpty(network.Driver) || network.Scope == PredefinedNetworks.SwarmScope || network.Ingress)
            return network;
        var isLocal = EngineToForwardTo(http) is not null || network.Scope == PredefinedNetworks.LocalScope;
        return isLocal ? network with { Driver = "bridge" } : network with { Attachable = true };
    }

    private async Task<NetworkCreateResponseDto> CreateInClusterAsync(HttpContext http, NetworkCreateDto network)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        var spec = NetworkMapper.FromDto(network);
        var id = await NetworkWrites.CreateAsync(manager, spec, ct);
        var warning = SpecWarnings.Of(spec, manager.State);

        // The caller's next command may be `docker run --network`.
        if (spec is { Attachable: true, Driver: NetworkSpec.Overlay } && context.Node.Networks is { } localNetworks
            && !manager.IsDryRun && !await localNetworks.WaitForAsync(id, manager.Time, ct))
            warning += (warning.Length > 0 ? "; " : "")
                + "this host's Docker engine does not have the network yet: run 'swarmnet doctor'";
        return new NetworkCreateResponseDto { Id = id.Value, Warning = warning };
    }

    private Task<NetworkCreateResponseDto> CreateLocalAsync(
        HttpContext http, ILocalNetworks localNetworks, NetworkCreateDto network) =>
        context.ManagerFor(http) is { } manager && Lookups.HasNetwork(manager.State, network.Name ?? "")
            ? throw ApiException.Conflict($"network with name {network.Name} already exists")
            : localNetworks.CreateAsync(network, http.RequestAborted);

    private async Task RemoveAsync(HttpContext http)
    {
        var name = http.RouteText("id");
        if (PredefinedNetworks.NameOf(name) is { } predefined)
            throw ApiException.Forbidden(
                $"{predefined} is a pre-defined network and cannot be removed", ErrorCodes.PredefinedNetwork);
        if (EngineToForwardTo(http) is { } engine && !IsClusterNetwork(http, name)
            && !await IsCopyOfClusterNetworkAsync(engine, name, http)) // a worker has no state to look it up in
        {
            await engine.ForwardAsync(http);
            return;
        }
        if (await FindLocalAsync(http, name) is { } local)
            await context.Node.Networks!.RemoveAsync(local.Id, http.RequestAborted);
        else
            await NetworkWrites.RemoveAsync(context.RequireManager(http), name, http.RequestAborted);
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    private Task ShareAsync(
        HttpContext http, Func<StateSnapshot, string, IReadOnlyList<string>, IEnumerable<Change>> decide)
    {
        var manager = context.RequireManager(http);
        string[] names = [.. http.Request.Query["namespace"].OfType<string>()];
        return manager.CommitAsync(
            state => decide(state.In(manager.Namespace), http.RouteText("id"), names), http.RequestAborted)
            .ThenEmptyAsync(http);
    }

    private async Task PruneAsync(HttpContext http)
    {
        if (context.Node.Status.Role == LocalNodeRole.Inactive && EngineToForwardTo(http) is { } target)
        {
            await target.ForwardAsync(http);
            return;
        }
        var filters = ListFilters.Of(http, "label", "label!", "until", "dangling", EngineFilters.Node);
        var (filter, nodes) = (new PruneFilter(filters, context.Time.GetUtcNow()), filters[EngineFilters.Node]);
        var engines = await EnginesToPruneAsync(http, nodes);
        ImmutableArray<string> removed = [];
        // A node filter excludes cluster networks. A worker that has no engine to prune gets "not a manager".
        if (nodes.Count == 0 && (context.Node.Status.Role != LocalNodeRole.Worker || engines.IsEmpty))
            removed = await NetworkWrites.PruneAsync(context.RequireManager(http), filter.Matches, http.RequestAborted);
        foreach (var engine in engines)
            removed = removed.AddRange(await new EnginePrune(http, context, engine).PruneNetworksAsync(filter));
        await Respond.JsonAsync(http, new NetworkPruneResponseDto { NetworksDeleted = Wire.OrNull(removed) },
            WireJson.Default.NetworkPruneResponseDto);
    }

    /// <summary>Without a node filter, only this host's engine is pruned, just as only it is listed.</summary>
    private async Task<ImmutableArray<NodeEngine>> EnginesToPruneAsync(HttpContext http, IReadOnlyList<string> nodes)
    {
        if (nodes.Count == 0)
            return await RespondingEngineAsync(http) is { } local ? [local] : [];
        if (!MayUseEngine(http))
            throw ApiException.Forbidden(
                "the filter 'node' needs the permission \"create container\", and the namespace default");
        var view = context.Engines.For(http);
        return view.IsCluster ? view.FilterByNode(nodes).Engines : [view.Local];
    }

    /// <summary>This host's engine; null if it is missing or unresponsive, or the caller may not use it.</summary>
    private async Task<NodeEngine?> RespondingEngineAsync(HttpContext http)
    {
        if (!MayUseEngine(http) || context.Engines.Local is not { } local)
            return null;
        var (found, _) = await new EngineView(context.Engines, null, [local])
            .CallAllAsync(Task.FromResult, EngineView.ListTimeout, http.RequestAborted);
        return found.IsEmpty ? null : local;
    }

    /// <summary>This host's engine, if it has one that the caller may use. Null on a manager's daemon socket.</summary>
    private NodeEngine? EngineToForwardTo(HttpContext http) =>
        MayUseEngine(http) && context.Engines.For(http) is { IsCluster: false, Engines: [var engine] } ? engine : null;

    private ILocalNetworks? UsableLocalNetworks(HttpContext http) => MayUseEngine(http) ? context.Node.Networks : null;

    private static bool MayUseEngine(HttpContext http) => HttpMethods.IsGet(http.Request.Method)
        ? NetworkPrivileges.MayReadLocal(Caller.Of(http))
        : NetworkPrivileges.MayChangeLocal(Caller.Of(http));

    private bool IsClusterNetwork(HttpContext http, string nameOrIdPrefix) =>
        NetworkIds.InCluster(context.ManagerFor(http)?.State, nameOrIdPrefix) is not null;

    private static async Task<bool> IsCopyOfClusterNetworkAsync(NodeEngine engine, string name, HttpContext http) =>
        (await engine.ListNetworksAsync(http.RequestAborted)).Any(
            network => network.ClusterId.Length > 0 && network.IsNamed(name));
}
