using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Docker's routes for cluster networks (swarm scope) and this host's Docker networks (local scope).</summary>
/// <remarks>A local network is handled in one of two ways. A non-manager, and the API socket that tasks mount, forward
/// the request to this host's Docker engine, unless it names a cluster network. On a manager's daemon socket, the
/// handler builds the response itself, and calls the engine through <see cref="HostEngine"/>.
/// On a non-manager, <c>Manager</c> and <c>ManagerFor</c> are null, and <c>RequireManager</c> throws.</remarks>
internal sealed class NetworkEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/networks", ListAsync).Requires(Verb.Read, "network");
        routes.MapGet("/networks/{id}", InspectAsync).Requires(Verb.Read, "network");
        routes.MapPost("/networks/create", http => new NetworkCreation(http, context).RunAsync())
            .Requires(Verb.Create, "network");
        routes.MapPost("/networks/prune", PruneAsync).Requires(Verb.Prune, "network");
        routes.MapDelete("/networks/{id}", RemoveAsync).Requires(Verb.Delete, "network").AllowsDryRun();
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
        var host = new HostEngine(http, context);
        if (host.ForwardTarget() is { } engine)
        {
            await HostNetworks.ListAsync(http, context, engine);
            return;
        }
        var local = PredefinedNetworks.All.Concat(await host.ListAsync());
        await NetworkList.RespondAsync(http, context.ManagerFor(http)?.State, local);
    }

    private async Task InspectAsync(HttpContext http)
    {
        var (host, name, scope) = (new HostEngine(http, context), http.RouteText("id"), http.Argument("scope"));
        // A client looks up a predefined network in swarm scope before it attaches a service to it. A manager responds
        // to that lookup itself.
        var mayForward = context.Manager is null || scope != PredefinedNetworks.SwarmScope;
        if (host.ForwardTarget(name) is { } engine && mayForward)
        {
            await HostNetworks.InspectAsync(http, context, engine);
            return;
        }
        var network = await FindAsync(http, host, name, scope);
        // Only the engine knows the containers of a local network, and the subnet of its default bridge.
        if (network.Scope == PredefinedNetworks.LocalScope
            && await host.InspectAsync(PredefinedNetworks.NameOf(name) ?? network.Id) is { } details)
        {
            details["Id"] = network.Id;
            await JsonTree.RespondAsync(http, details);
            return;
        }
        await Respond.JsonAsync(http, network, WireJson.Default.NetworkDto);
    }

    /// <param name="scope">empty for both scopes</param>
    private async Task<NetworkDto> FindAsync(HttpContext http, HostEngine host, string name, string scope)
    {
        if (PredefinedNetworks.Find(name, scope) is { } predefined)
            return predefined;
        if (scope is "" or PredefinedNetworks.LocalScope && await host.FindAsync(name) is { } local)
            return local;
        if (scope == PredefinedNetworks.LocalScope)
            throw ApiException.Missing($"network {name} not found in the scope {scope}");
        var state = context.RequireManager(http).State;
        return NetworkMapper.ToDto(
            state, Lookups.Network(state, name), context.Node.Status.NodeId, http.Flag("verbose"));
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var (host, name) = (new HostEngine(http, context), http.RouteText("id"));
        if (PredefinedNetworks.NameOf(name) is { } predefined)
            throw ApiException.Forbidden(
                $"{predefined} is a pre-defined network and cannot be removed", ErrorCodes.PredefinedNetwork);
        if (host.ForwardTarget(name) is { } engine && !await IsCopyOfClusterNetworkAsync(engine, name, http))
        {
            await engine.ForwardAsync(http);
            return;
        }
        if (await host.FindAsync(name) is { } local)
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
        return manager.CommitAndRespondAsync(
            http, state => decide(state.In(manager.Namespace), http.RouteText("id"), names));
    }

    private async Task PruneAsync(HttpContext http)
    {
        var host = new HostEngine(http, context);
        if (context.Node.Status.Role == LocalNodeRole.Inactive && host.ForwardTarget() is { } target)
        {
            await target.ForwardAsync(http);
            return;
        }
        var filters = ListFilters.Of(http, "label", "label!", "until", "dangling", EngineFilters.Node);
        var (filter, nodes) = (new PruneFilter(filters, context.Time.GetUtcNow()), filters[EngineFilters.Node]);
        var engines = await host.EnginesToPruneAsync(nodes);
        ImmutableArray<string> removed = [];
        // A node filter excludes cluster networks. A worker that has no engine to prune gets "not a manager".
        if (nodes.Count == 0 && (context.Node.Status.Role != LocalNodeRole.Worker || engines.IsEmpty))
            removed = await NetworkWrites.PruneAsync(context.RequireManager(http), filter.Matches, http.RequestAborted);
        foreach (var engine in engines)
            removed = removed.AddRange(await new EnginePrune(http, context, engine).PruneNetworksAsync(filter));
        await Respond.JsonAsync(http, new NetworkPruneResponseDto { NetworksDeleted = Wire.OrNull(removed) },
            WireJson.Default.NetworkPruneResponseDto);
    }

    /// <summary>A worker has no cluster state, so it recognizes a cluster network by the engine's copy.</summary>
    private static async Task<bool> IsCopyOfClusterNetworkAsync(NodeEngine engine, string name, HttpContext http) =>
        (await engine.ListNetworksAsync(http.RequestAborted)).Any(
            network => network.ClusterId.Length > 0 && network.IsNamed(name));
}
