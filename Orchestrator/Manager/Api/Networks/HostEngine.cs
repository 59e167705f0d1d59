using System.Text.Json.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>This host's Docker engine and its local networks, as far as the caller of one request may use them. For a
/// caller without that permission, the host appears to have neither.</summary>
internal sealed class HostEngine(HttpContext http, ApiContext context)
{
    private bool IsAllowed => HttpMethods.IsGet(http.Request.Method)
        ? NetworkPrivileges.MayReadLocal(Caller.Of(http))
        : NetworkPrivileges.MayChangeLocal(Caller.Of(http));

    /// <summary>The engine that gets the whole request. Always null on a manager's daemon socket.</summary>
    public NodeEngine? ForwardTarget() =>
        IsAllowed && context.Engines.For(http) is { IsCluster: false, Engines: [var engine] } ? engine : null;

    /// <summary>A request that names a cluster network is not forwarded.</summary>
    public NodeEngine? ForwardTarget(string network) =>
        ForwardTarget() is { } engine && NetworkIds.InCluster(context.ManagerFor(http)?.State, network) is null
            ? engine
            : null;

    public async Task<IReadOnlyList<NetworkDto>> ListAsync() =>
        IsAllowed && context.Node.Networks is { } networks ? await networks.ListAsync(http.RequestAborted) : [];

    /// <summary>Finds a user-created local network. A cluster network with the same name or ID hides it.</summary>
    public async Task<NetworkDto?> FindAsync(string text)
    {
        if (!IsAllowed || IsHiddenByClusterNetwork(text))
            return null;
        return (await ListAsync()).FirstOrDefault(network => network.Name == text
            || (text.Length >= PredefinedNetworks.ShortId && network.Id.StartsWith(text, StringComparison.Ordinal)));
    }

    public bool IsHiddenByClusterNetwork(string text) =>
        context.ManagerFor(http) is { } manager && Lookups.HasNetwork(manager.State, text);

    /// <returns>null if the engine does not respond or lacks the network</returns>
    public async Task<JsonNode?> InspectAsync(string network) => await PingAsync() is { } engine
        ? await engine.FindAsync($"/networks/{network}", http.RequestAborted, http.Version())
        : null;

    /// <summary>Without a node filter, only this host's engine is pruned, just as only it is listed.</summary>
    public async Task<ImmutableArray<NodeEngine>> EnginesToPruneAsync(IReadOnlyList<string> nodes)
    {
        if (nodes.Count == 0)
            return await PingAsync() is { } local ? [local] : [];
        if (!IsAllowed)
            throw ApiException.Forbidden(
                "the filter 'node' needs the permission \"create container\", and the namespace default");
        var view = context.Engines.For(http);
        return view.IsCluster ? view.FilterByNode(nodes).Engines : [view.Local];
    }

    /// <returns>the engine if it responds; otherwise null</returns>
    private async Task<NodeEngine?> PingAsync()
    {
        if (!IsAllowed || context.Engines.Local is not { } local)
            return null;
        // CallAllAsync pings each engine before it calls it. The call itself does nothing here.
        var (responding, _) = await new EngineView(context.Engines, null, [local])
            .CallAllAsync(Task.FromResult, EngineView.ListTimeout, http.RequestAborted);
        return responding.IsEmpty ? null : local;
    }
}
