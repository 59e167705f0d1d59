using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>During an update, keeps routing the HTTP paths of an earlier revision, whose tasks may not serve the new
/// paths. A route is a host and a path prefix, like a rule of an Ingress. Pure.</summary>
internal static class EarlierPaths
{
    /// <summary>Adds back the routes that were removed by the update that last changed the task template. Routes that a
    /// later update removed stay removed, as do those that another service owns or whose whole host is gone.</summary>
    /// <param name="spec">the spec to add the routes to; it may differ from the service's stored spec</param>
    public static ServiceSpec WithRoutes(StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var routes = GatewayOptions.RoutesOf(spec);
        var specAtTemplateChange = state.Revision(service.Id, service.TemplateRevision)!.Spec;
        var notDropped = routes.Concat(GatewayOptions.RoutesOf(specAtTemplateChange));
        var dropped = GatewayOptions.Domains.Of(earlier)
            .ExceptBy(notDropped.Select(GatewayOptions.NameOf), GatewayOptions.NameOf).Where(MayRestore).ToList();
        return dropped.Count == 0 ? spec : RouteCutovers.WithRoutes(spec, routes.Concat(dropped.Select(WithNewPort)));

        bool MayRestore(HttpRoute route) => routes.Any(other => other.Host == route.Host)
            && RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is null;

        // A restored route needs the port of the new tasks; the port of old tasks is looked up by the route's name.
        // With the two route lists swapped, EarlierRouteOf finds the current route that matches an earlier one.
        HttpRoute WithNewPort(HttpRoute route)
        {
            var (oldRoutes, newRoutes) = (GatewayOptions.Domains.Of(earlier), GatewayOptions.Domains.Of(spec));
            return route with { Port = TargetPorts.EarlierRouteOf(route, oldRoutes, newRoutes)?.Port ?? route.Port };
        }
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
        var stillRouted = earlierOverrides.Where(item => RouteOverrides.IsServed(item, GatewayOptions.Domains.Of(spec)));
        return RouteOverrides.WithItems(
            spec with { Labels = option.TextIn(earlier) is { } text ? labels.Add(option.Label, text) : labels },
            overrides.Where(item => item.Option != option).Concat(stillRouted));
    }
}
