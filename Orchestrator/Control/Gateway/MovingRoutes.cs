using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>The tasks of every revision serve a service's <see cref="FormerRoutes"/>, although no spec of theirs may
/// have them any more. Pure.</summary>
internal static class MovingRoutes
{
    /// <summary>Former routes that a deployment has given back to the service before another one took them over. The
    /// old tasks still serve them.</summary>
    public static IEnumerable<HttpRoute> Returning(Service service) =>
        service.FormerRoutes?.Routes
            .IntersectBy(RouteNames.Of(service.Spec).Except(service.PendingRoutes), GatewayOptions.NameOf) ?? [];

    /// <param name="own">the spec of the revision's tasks</param>
    /// <param name="moving">former routes, which have the ports that were in use when they began to move</param>
    public static ServiceSpec AddTo(
        StateSnapshot state, Service service, ulong revision, ServiceSpec own, IEnumerable<HttpRoute> moving)
    {
        var added = moving.ExceptBy(RouteNames.Of(own), GatewayOptions.NameOf).ToList();
        if (added.Count == 0)
            return own;
        var former = own with { Labels = service.FormerRoutes!.Labels };
        var last = RevisionRouting.LastWithDomains(state, service.Id, revision)?.Spec;
        var routed = last ?? former;
        var hasDomain = GatewayOptions.Domains.IsSet(own);
        // No label states the port of a version that never had a domain, and it may differ from its predecessor's.
        var statesPorts = hasDomain
            || (last is not null && TemplateIdentity.AreSameVersion(state.Revision(service.Id, revision)!.Spec, last));
        var routes = GatewayOptions.RoutesOf(own).Concat(added.Select(WithOwnPort)).ToList();
        if (!hasDomain)
            own = own with { Labels = own.Labels.SetItems(RouteLabels.OfDomains(routed)) };
        if (!statesPorts)
            own = RouteLabels.WithOption(own, GatewayOptions.Port, null);
        return AccessRules.KeepRemoved(RouteLabels.WithRoutes(own, routes), former);

        HttpRoute WithOwnPort(HttpRoute route)
        {
            var adopted = RevisionRouting.Adopt(route, former, routed);
            var port = adopted.Port > 0 ? adopted.Port : TargetPorts.Declared(routed);
            if (route.RedirectTo.Length > 0 || (statesPorts && port > 0))
                return adopted;
            port = port > 0 ? port : route.Port;
            var listens = state.TasksOf(service.Id).Values
                .Any(task => task.Revision == revision && task.Status.Detected?.Listening.Contains(port) == true);
            return route with { Port = listens ? port : 0 };
        }
    }
}
