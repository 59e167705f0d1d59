using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <param name="Scopes">rules by path prefix; if not null, they replace <paramref name="Rules"/></param>
internal sealed record GatewayRoute(HttpRoute Spec, Upstream Upstream, RouteRules Rules, ScopeTable? Scopes)
{
    /// <summary>All routes of the service.</summary>
    public ImmutableArray<HttpRoute> Siblings { get; init; } = [];

    public GatewayPolicy Policy => Rules.Policy;

    public bool StripsPrefix => Policy.StripsPrefix && Spec.Path.Length > 0;
}
