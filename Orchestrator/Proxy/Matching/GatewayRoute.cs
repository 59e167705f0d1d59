using Orchestrator.Model;
using Orchestrator.Proxy.Authentication;
using Orchestrator.Proxy.Connections;
using Orchestrator.Proxy.Upstreams;

namespace Orchestrator.Proxy.Matching;

/// <param name="AllowedClients">null allows all</param>
/// <param name="Logins">null for no authentication</param>
internal sealed record GatewayRoute(
    HttpRoute Spec, GatewayPolicy Policy, Upstream Upstream, AddressRanges? AllowedClients, BasicLogins? Logins)
{
    public bool StripsPrefix => Policy.StripsPrefix && Spec.Path.Length > 0;
}
