namespace Orchestrator.Control.Gateway;

/// <summary>Reverts the changes to headers, redirects and routes that one update made together with a new task
/// template, because the tasks from before that update cannot work with them. As in <c>git revert</c>, the update's
/// changes are undone in the current spec, and a setting that has changed again since is kept. Pure.</summary>
/// <param name="before">the spec just before the update</param>
/// <param name="after">the spec that the update stored</param>
internal sealed class RoutingRevert(ServiceSpec before, ServiceSpec after)
{
    private static readonly ServiceOption[] Headers = [RouteOptions.RequestHeaders, GatewayOptions.Headers];

    /// <summary>Reverts the headers and redirects. The routes that the update added stay.</summary>
    public ServiceSpec WhileOldTasksServe(ServiceSpec current) => Revert(current, isDropped: _ => false);

    /// <summary>Also drops each added route that took its requests from another service, which gets them back. For
    /// example, an added example.com/api is dropped if another service has example.com.</summary>
    public ServiceSpec ForRollback(StateSnapshot state, Service service, ServiceSpec current) =>
        Revert(current, isDropped: route => WasAdded(route) && TakesRequestsOfOtherService(state, service, route));

    private ServiceSpec Revert(ServiceSpec current, Func<HttpRoute, bool> isDropped)
    {
        if (!GatewayOptions.Domains.IsSet(before) || !GatewayOptions.Domains.IsSet(current))
            return current;
        foreach (var option in Headers)
            if (option.TextIn(before) != option.TextIn(after) && option.TextIn(current) == option.TextIn(after))
                current = RouteLabels.WithOption(current, option, option.TextIn(before));
        var routes = GatewayOptions.RoutesOf(current);
        var reverted = routes.Where(route => !isDropped(route)).Select(RevertRedirect).ToList();
        var keepsDomain = reverted.Exists(route => route.RedirectTo.Length == 0); // redirects alone are not valid
        return keepsDomain && !reverted.SequenceEqual(routes) ? RouteLabels.WithRoutes(current, reverted) : current;
    }

    /// <summary>Suppose that the update made www.a.com a redirect to a.com, instead of the reverse. The old tasks may
    /// themselves redirect to www.a.com, so their clients would end in a loop.</summary>
    private HttpRoute RevertRedirect(HttpRoute route)
    {
        if (Find(before, route) is not { } old || old.RedirectTo == route.RedirectTo)
            return route;
        var wasChangedByUpdate = Find(after, route)?.RedirectTo == route.RedirectTo;
        return wasChangedByUpdate ? old : route;
    }

    private bool WasAdded(HttpRoute route) => Find(before, route) is null && Find(after, route) is not null;

    private static bool TakesRequestsOfOtherService(StateSnapshot state, Service service, HttpRoute route)
    {
        if (service.PendingRoutes.Contains(GatewayOptions.NameOf(route)))
            return false; // the route gets no requests until its cutover
        var broader = RouteNames.Matching(route).Skip(1); // the first name is the route's own
        var nextOwner = broader.Select(name => RouteNames.OwnerOf(state, name)).OfType<Service>().FirstOrDefault();
        return nextOwner is not null && nextOwner.Id != service.Id;
    }

    private static HttpRoute? Find(ServiceSpec spec, HttpRoute route) =>
        GatewayOptions.RoutesOf(spec).FirstOrDefault(other => (other.Host, other.Path) == (route.Host, route.Path));
}
