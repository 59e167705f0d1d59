using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>During an update, keeps routing the HTTP paths of an earlier revision, whose tasks may not serve the new
/// paths. A route is a host and a path prefix, like a rule of an Ingress. Pure.</summary>
internal static class EarlierPaths
{
    /// <summary>Adds back each earlier route that was removed together with the last change of the task template,
    /// provided that its host is still routed and that no other service owns the route.</summary>
    /// <param name="spec">the spec to add the routes to; it may differ from the service's stored spec</param>
    /// <param name="earlier">the spec of the old tasks, which still run or which a rollback restores</param>
    public static ServiceSpec WithRoutes(StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var routes = GatewayOptions.RoutesOf(spec);
        var specAtTemplateChange = state.Revision(service.Id, service.TemplateRevision)!.Spec;
        // Skip the present routes. Also skip those that survived the template change: a later update removed them.
        var namesToSkip = routes.Concat(GatewayOptions.RoutesOf(specAtTemplateChange)).Select(GatewayOptions.NameOf);
        var restored = GatewayOptions.Domains.Of(earlier).ExceptBy(namesToSkip, GatewayOptions.NameOf)
            .Where(MayRestore).Select(route => WithNewPort(route, earlier, spec)).ToList();
        return restored.Count == 0 ? spec : RouteCutovers.WithRoutes(spec, routes.Concat(restored));

        bool MayRestore(HttpRoute route) => routes.Any(other => other.Host == route.Host)
            && RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is null;
    }

    /// <summary>Gives a restored route the port of the new tasks. If /a and /b shared port 80, and the update removed
    /// /a and moved /b to 8080, then /a gets 8080. The port of old tasks is looked up by the route's name.</summary>
    private static HttpRoute WithNewPort(HttpRoute route, ServiceSpec earlier, ServiceSpec spec)
    {
        var (oldRoutes, newRoutes) = (GatewayOptions.Domains.Of(earlier), GatewayOptions.Domains.Of(spec));
        // EarlierRouteOf maps a route of the first list to its counterpart in the second, so it also maps old to new.
        return route with { Port = TargetPorts.EarlierRouteOf(route, oldRoutes, newRoutes)?.Port ?? route.Port };
    }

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
        var labels = spec.Labels.Remove(option.Label);
        return RouteOverrides.WithItems( // replaces the overrides, and omits those whose route is gone
            spec with { Labels = option.TextIn(earlier) is { } text ? labels.Add(option.Label, text) : labels },
            overrides.Where(item => item.Option != option).Concat(earlierOverrides));
    }
}
