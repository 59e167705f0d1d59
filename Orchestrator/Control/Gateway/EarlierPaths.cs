using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Keeps the HTTP paths of an earlier revision routed, since its tasks may not serve new ones. Pure.</summary>
internal static class EarlierPaths
{
    /// <summary>
    /// Adds the earlier routes that the update of the task template has dropped. A route stays removed if a later
    /// update removed it, if it has a new owner, or if its whole host was dropped: another namespace may take that.
    /// </summary>
    /// <param name="spec">the service's spec, as adjusted for routing so far</param>
    public static ServiceSpec WithRoutes(StateSnapshot state, Service service, ServiceSpec spec, ServiceSpec earlier)
    {
        var routes = GatewayOptions.RoutesOf(spec);
        var notDropped = routes.Concat(GatewayOptions.RoutesOf(state.Revision(service.Id, service.TemplateRevision)!.Spec));
        var dropped = GatewayOptions.Domains.Of(earlier)
            .ExceptBy(notDropped.Select(GatewayOptions.NameOf), GatewayOptions.NameOf)
            .Where(route => routes.Any(other => other.Host == route.Host)
                && RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is null).ToList();
        return dropped.Count == 0 ? spec : RouteTakeovers.WithRoutes(spec, routes.Concat(dropped.Select(WithNewPort)));

        // A route has the port of the newest tasks. The ports of older tasks are looked up by the route's name.
        HttpRoute WithNewPort(HttpRoute route) => route with
        {
            Port = TargetPorts.Counterpart(route, GatewayOptions.Domains.Of(earlier), GatewayOptions.Domains.Of(spec))
                ?.Port ?? route.Port,
        };
    }

    /// <summary>Restores the earlier strip-prefix option, both for the service and per route (scoped).</summary>
    public static ServiceSpec WithPrefixes(ServiceSpec spec, ServiceSpec earlier)
    {
        var option = GatewayOptions.StripPrefix;
        var byIsStripPrefix = RouteOptions.Scoped.Of(spec).ToLookup(item => item.Option == option);
        var old = RouteOptions.Scoped.Of(earlier).Where(item => item.Option == option).ToList();
        // If no earlier route had a path, the option can only be meant for a new route.
        if (GatewayOptions.Domains.Of(earlier).All(route => route.Path.Length == 0)
            || (option.Of(spec) == option.Of(earlier) && byIsStripPrefix[true].SequenceEqual(old)))
            return spec;
        var labels = spec.Labels.Remove(option.Label);
        var domains = GatewayOptions.Domains.Of(spec);
        return ScopedOptions.WithItems(
            spec with { Labels = option.TextIn(earlier) is { } text ? labels.Add(option.Label, text) : labels },
            byIsStripPrefix[false].Concat(old.Where(item => ScopedOptions.IsServed(item, domains))));
    }
}
