using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <param name="AllowedClients">null allows all</param>
/// <param name="Logins">null for no authentication</param>
internal sealed record GatewayRoute(
    HttpRoute Spec, GatewayPolicy Policy, Upstream Upstream, AddressRanges? AllowedClients, BasicLogins? Logins)
{
    public bool StripsPrefix => Policy.StripsPrefix && Spec.Path.Length > 0;
}
