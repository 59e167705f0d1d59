namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Withholds routes, keys and passwords from nodes that do not run the gateway (HTTP ingress). Pure.</summary>
internal static class GatewayFilter
{
    /// <inheritdoc cref="NetworkDiff.Between"/>
    public static NetworkUpdate For(NodeId node, RouteView sent, RouteView now)
    {
        var update = NetworkDiff.Between(sent, now);
        var wasExcluded = sent.Routes.Gateway.Excluded.Contains(node);
        var isExcluded = now.Routes.Gateway.Excluded.Contains(node);
        if (wasExcluded != isExcluded)
        {
            var all = NetworkDiff.Between(RouteView.Empty, now);
            update = update with { Services = all.Services, Certificates = all.Certificates, RemovedCertificates = [] };
        }
        if (!isExcluded)
            return update;
        return update with
        {
            Services = [.. update.Services.Select(WithoutDomains)],
            Certificates = [],
            RemovedCertificates = wasExcluded ? [] : [.. sent.Routes.Gateway.Certificates.Keys],
        };
    }

    private static RoutedService WithoutDomains(RoutedService service)
    {
        if (service.Http is not { } http)
            return service;
        var mesh = http with
        {
            Routes = [], Gateway = new(), Scopes = [], Revisions = [], Pages = [], IsAuthServer = false,
        };
        return service with { Http = mesh };
    }
}
