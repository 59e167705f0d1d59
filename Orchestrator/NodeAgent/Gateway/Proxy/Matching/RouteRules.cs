using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>A <see cref="GatewayPolicy"/>, prepared for requests. The property of an unused option is null.</summary>
internal sealed class RouteRules(GatewayPolicy policy, ImmutableArray<GatewayPage> pages)
{
    public GatewayPolicy Policy => policy;

    public AddressRanges? AllowedClients { get; } = policy.AllowedClients.IsEmpty ? null : new(policy.AllowedClients);

    public ErrorPages? Pages { get; } = pages.IsEmpty ? null : new(policy, pages);

    public BasicAuthHandler? BasicAuth { get; init; }

    public ForwardAuthHandler? ForwardAuth { get; init; }

    public ReservedHeaders? Reserved { get; init; }

    public bool RequiresAuth => BasicAuth is not null || ForwardAuth is not null;

    public bool AdmitsClient(Exchange exchange, ProxyTable table) => AllowedClients is not { } allowed
        || table.Clients.Admits(
            allowed, exchange.Client.Address, exchange.Connection.Origin, exchange.Upstream!.Service);

    /// <returns>null if the request passes all logins</returns>
    public async ValueTask<LocalReply?> AuthenticateAsync(Exchange exchange, HeldRequests queue)
    {
        if (BasicAuth is { } basic && await basic.AuthenticateAsync(exchange) is { } rejection)
            return rejection;
        return ForwardAuth is { } forward ? await forward.AuthenticateAsync(exchange, queue) : null;
    }

    /// <summary>Whether both have the same logins, which also give a task the same identity headers.</summary>
    public bool HasLoginsOf(RouteRules other) =>
        BasicAuth == other.BasicAuth && policy.ForwardAuth?.Url == other.Policy.ForwardAuth?.Url
        && (policy.ForwardAuth?.Headers ?? []).SequenceEqual(other.Policy.ForwardAuth?.Headers ?? []);

    /// <summary>Whether these rules perform every check that the other rules perform.</summary>
    public bool Includes(RouteRules other) =>
        (other.BasicAuth is null || other.BasicAuth == BasicAuth)
        && (other.ForwardAuth is null || other.Policy.ForwardAuth!.Url == policy.ForwardAuth?.Url)
        && (other.AllowedClients is null || other.Policy.AllowedClients.SequenceEqual(policy.AllowedClients))
        && (other.Policy.MaintenancePage.Length == 0 || policy.MaintenancePage.Length > 0);
}
