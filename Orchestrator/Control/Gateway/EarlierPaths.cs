namespace Orchestrator.Control.Gateway;

/// <summary>During an update, keeps routing the HTTP paths of an earlier revision, whose tasks may not serve the new
/// paths. A route is a host and a path prefix, like a rule of an Ingress. Pure.</summary>
internal static class EarlierPaths
{
    /// <summary>Adds back the routes that the old tasks still need. If one update changes the image and replaces /v1
    /// with /v2, then /v1 is added back. If a separate, later update removes /v1, then it stays removed.</summary>
    /// <param name="spec">the spec to add the routes to; it may differ from the service's stored spec</param>
    /// <param name="earlier">the spec of the old tasks, which still run or which a rollback restores</param>
    /// <param name="includesHosts">also adds routes of the hosts that the spec no longer has</param>
    public static ServiceSpec WithRoutes(
        StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier, bool includesHosts = false)
    {
        var currentRoutes = GatewayOptions.RoutesOf(spec); // includes redirects
        var restored = RoutesRemovedByTaskUpdate(state, service, earlier)
            .ExceptBy(RouteNames.Of(spec), GatewayOptions.NameOf)
            .Where(route => (includesHosts || IsHostStillRouted(route)) && IsUnowned(route))
            .Select(route => WithPortOfNewTasks(route, earlier, spec)).ToList();
        return restored.Count == 0 ? spec : RouteLabels.WithRoutes(spec, currentRoutes.Concat(restored));

        bool IsHostStillRouted(HttpRoute route) => currentRoutes.Any(other => other.Host == route.Host);

        // A route that another service has taken since must stay with that service.
        bool IsUnowned(HttpRoute route) => RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is null;
    }

    /// <summary>The earlier routes that are missing from the last revision that changed the task template.</summary>
    private static IEnumerable<HttpRoute> RoutesRemovedByTaskUpdate(
        StateSnapshot state, Service service, ServiceSpec earlier)
    {
        var taskUpdate = state.Revision(service.Id, service.TemplateRevision)!.Spec;
        return GatewayOptions.Domains.Of(earlier).ExceptBy(RouteNames.Of(taskUpdate), GatewayOptions.NameOf);
    }

    /// <summary>A restored route also reaches the new tasks, so it must name the port that they listen on. The old
    /// tasks keep their old port through <see cref="EarlierPorts.TargetsOf"/>.</summary>
    private static HttpRoute WithPortOfNewTasks(HttpRoute route, ServiceSpec earlier, ServiceSpec spec) =>
        route with { Port = EarlierPorts.Counterpart(route, earlier, spec)?.Port ?? route.Port };

    /// <summary>Restores the earlier strip-prefix option: its service-wide value and per-route overrides.</summary>
    public static ServiceSpec WithStripPrefixOf(ServiceSpec spec, ServiceSpec earlier)
    {
        var option = GatewayOptions.StripPrefix;
        var overrides = RouteOptions.Overrides.Of(spec);
        var earlierOverrides = RouteOptions.Overrides.Of(earlier).Where(item => item.Option == option).ToList();
        var isUnchanged = option.Of(spec) == option.Of(earlier)
            && overrides.Where(item => item.Option == option).SequenceEqual(earlierOverrides);
        // If no earlier route had a path prefix to strip, the new value affects only new routes, so it is kept.
        if (isUnchanged || GatewayOptions.Domains.Of(earlier).All(route => route.Path.Length == 0))
            return spec;
        return RouteOverrides.WithItems( // replaces the overrides, and omits those whose route is gone
            RouteLabels.WithOption(spec, option, option.TextIn(earlier)),
            overrides.Where(item => item.Option != option).Concat(earlierOverrides));
    }
}
