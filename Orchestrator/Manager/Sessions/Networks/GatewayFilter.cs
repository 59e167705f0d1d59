namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Withholds routes, keys and passwords from nodes that do not run the gateway (HTTP ingress). Pure.</summary>
internal static class GatewayFilter
{
    /// <inheritdoc cref="NetworkDiff.Between"/>
    public static NetworkSet For(NodeId node, RouteView sent, RouteView now)
    {
        var set = NetworkDiff.Between(sent, now);
        var wasExcluded = sent.Routes.Gateway.Excluded.Contains(node);
        var isExcluded = now.Routes.Gateway.Excluded.Contains(node);
        if (wasExcluded != isExcluded)
        {
            var all = NetworkDiff.Between(RouteView.Empty, now);
            set = set with { Services = all.Services, Certificates = all.Certificates, RemovedCertificates = [] };
        }
        if (!isExcluded)
            return set;
        return set with
        {
            Services = [.. set.Services.Select(WithoutDomains)],
            Certificates = [],
            RemovedCertificates = wasExcluded ? [] : [.. sent.Routes.Gateway.Certificates.Keys],
        };
    }

    private static RoutedService WithoutDomains(RoutedService service)
    {
        if (service.Http is not { } http)
            return service;
        var mesh = http with { Routes = [], Gateway = new(), Scopes = [], Pages = [], IsAuthServer = false };
        return service with { Http = mesh };
    }
}
