namespace Orchestrator.Control.Gateway;

/// <summary>The tasks of every revision serve a service's <see cref="FormerRoutes"/>, although no spec of theirs may
/// have them any more. Pure.</summary>
internal static class MovingRoutes
{
    /// <summary>Former routes that a deployment has given back to the service before another one took them over. The
    /// old tasks still serve them.</summary>
    public static IEnumerable<HttpRoute> Returning(Service service) =>
        service.FormerRoutes?.Routes.IntersectBy(RouteNames.Of(service.Spec), GatewayOptions.NameOf) ?? [];

    /// <param name="own">the spec of the revision's tasks</param>
    /// <param name="moving">former routes, which have the ports that were in use when they began to move</param>
    public static ServiceSpec AddTo(
        StateSnapshot state, Service service, ulong revision, ServiceSpec own, IEnumerable<HttpRoute> moving)
    {
        var added = moving.ExceptBy(RouteNames.Of(own), GatewayOptions.NameOf).ToList();
        if (added.Count == 0)
            return own;
        var former = own with { Labels = service.FormerRoutes!.Labels };
        var routed = RevisionRouting.LastWithDomains(state, service.Id, revision)?.Spec ?? former;
        var routes = GatewayOptions.RoutesOf(own).Concat(added.Select(WithOwnPort)).ToList();
        if (!GatewayOptions.Domains.IsSet(own))
            own = own with { Labels = own.Labels.SetItems(RouteLabels.OfDomains(routed)) };
        return AccessRules.KeepRemoved(RouteLabels.WithRoutes(own, routes), former);

        HttpRoute WithOwnPort(HttpRoute route)
        {
            var adopted = RevisionRouting.Adopt(route, former, routed);
            // The nodes detect ports only while the service has a domain.
            var isUnknown = adopted.Port == 0 && TargetPorts.Declared(routed) == 0
                && !GatewayOptions.Domains.IsSet(service.Spec);
            return isUnknown ? route : adopted;
        }
    }
}
