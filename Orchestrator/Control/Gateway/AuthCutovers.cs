using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Gateway;

/// <summary>A deployment that replaces a site's auth server keeps the old one in use until the new one listens, as
/// <see cref="RouteCutovers"/> does for routes. The old server is pruned only after a success. Pure.</summary>
public static class AuthCutovers
{
    /// <returns>the last successfully deployed spec, if its auth servers must still be used; otherwise null</returns>
    public static ServiceSpec? SpecToKeep(StateSnapshot state, Service service)
    {
        var current = GatewayOptions.AuthAddressesOf(service.Spec.Labels).ToList();
        if (current.TrueForAll(IsReady) || DeployedVersions.SpecOf(state, service) is not { } deployed)
            return null;
        var earlier = GatewayOptions.AuthAddressesOf(deployed.Labels).ToList();
        var awaitsNewServer = !current.Except(earlier).All(IsReady);
        return awaitsNewServer && earlier.Count > 0 && earlier.TrueForAll(IsReady) ? deployed : null;

        bool IsReady(AuthAddress address) =>
            AuthServers.Resolve(state, service, address).Server is { } server && AuthServers.IsReady(state, server);
    }
}
