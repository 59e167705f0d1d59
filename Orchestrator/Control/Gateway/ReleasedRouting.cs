using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>The routing changes that came with a release, and that its predecessor's tasks cannot work with. A setting
/// that has changed again since is kept. Pure.</summary>
/// <param name="earlier">the last spec of the predecessor</param>
/// <param name="release">the spec that replaced it</param>
internal sealed class ReleasedRouting(StateSnapshot state, Service service, ServiceSpec earlier, ServiceSpec release)
{
    private static readonly ServiceOption[] Headers = [RouteOptions.RequestHeaders, GatewayOptions.Headers];

    /// <param name="dropsRoutes">also returns the added routes to the services that served their requests</param>
    public ServiceSpec Undo(ServiceSpec spec, bool dropsRoutes)
    {
        if (!GatewayOptions.Domains.IsSet(earlier) || !GatewayOptions.Domains.IsSet(spec))
            return spec;
        var labels = spec.Labels;
        foreach (var option in Headers.Where(option => option.TextIn(spec) == option.TextIn(release)))
            labels = option.TextIn(earlier) is { } text
                ? labels.SetItem(option.Label, text)
                : labels.Remove(option.Label);
        if (labels != spec.Labels)
            spec = spec with { Labels = labels };
        var routes = GatewayOptions.RoutesOf(spec);
        var kept = routes.Where(route => !dropsRoutes || !TakesRequestsOfOtherService(route))
            .Select(WithEarlierRedirect).ToList();
        var hasDomain = kept.Exists(route => route.RedirectTo.Length == 0);
        return hasDomain && !kept.SequenceEqual(routes) ? RouteCutovers.WithRoutes(spec, kept) : spec;
    }

    /// <summary>The old tasks may redirect to their own host, so a swap with a redirect would end in a loop.</summary>
    private HttpRoute WithEarlierRedirect(HttpRoute route) =>
        Find(earlier, route) is { } old && old.RedirectTo != route.RedirectTo
        && Find(release, route)?.RedirectTo == route.RedirectTo ? old : route;

    /// <summary>A pending route stays, because it gets no requests and its former service still serves it.</summary>
    private bool TakesRequestsOfOtherService(HttpRoute route) =>
        Find(earlier, route) is null && Find(release, route) is not null
        && !service.PendingRoutes.Contains(GatewayOptions.NameOf(route))
        && RouteCutovers.MatchingNames(route).Skip(1).Select(name => RouteCutovers.OwnerOf(state, name))
            .FirstOrDefault(owner => owner is not null) is { } other && other.Id != service.Id;

    private static HttpRoute? Find(ServiceSpec spec, HttpRoute route) =>
        GatewayOptions.RoutesOf(spec).FirstOrDefault(other => (other.Host, other.Path) == (route.Host, route.Path));
}
