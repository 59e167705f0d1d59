using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Moves an HTTP route from one service of a stack to another without downtime. A deployment changes both
/// specs at once, but the old service keeps the traffic until the new one is ready. Pure. The steps are:
/// 1. <see cref="CutoverPlanner"/> marks the route as pending for its new owner, and as former for the old service.
/// 2. Meanwhile, <see cref="EffectiveSpec"/> shows the gateway that the old service still serves the route.
/// 3. <see cref="CutoverCompletion"/> clears the marks once the new owner is ready: the cutover.</summary>
public static class RouteCutovers
{
    /// <summary>Before step 1: frees the routes of a service that is to be pruned, if another one needs them.</summary>
    public static IEnumerable<Change> Release(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var next = service with { Spec = RouteLabels.WithoutDomains(service.Spec) };
        return Revisions.AddNext(state, service, next, UpdateState.Updating, Revisions.InProgress, now);
    }

    /// <summary>The spec that the gateway enforces: without the pending routes, and with the former routes that the
    /// service still serves.</summary>
    public static ServiceSpec EffectiveSpec(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (service is { PendingRoutes.IsEmpty: true, FormerRoutes: null })
            return spec;
        var ownRoutes = GatewayOptions.RoutesOf(spec).ExceptBy(service.PendingRoutes, GatewayOptions.NameOf).ToList();
        if (service.FormerRoutes is not { } former)
            return RouteLabels.WithRoutes(spec, ownRoutes);
        var stillServed = former.Routes
            .Where(route => AwaitsNewOwner(state, service, route) || IsOrphaned(state, service, route)).ToList();
        if (stillServed.Count == 0 && !CoversPendingRoute(state, former)) // all traffic has been handed over
            return RouteLabels.WithRoutes(spec, ownRoutes);

        var withFormerOptions = spec with { Labels = RouteLabels.WithoutDomains(spec).Labels.SetItems(former.Labels) };
        if (!GatewayOptions.Domains.IsSet(spec)) // it serves only former routes, so their options apply in full
            return RouteLabels.WithRoutes(withFormerOptions, stillServed);
        // The new options apply, but the access rules that they remove still protect the traffic until the cutover.
        return AccessRules.KeepRemoved(RouteLabels.WithRoutes(spec, [.. ownRoutes, .. stillServed]), withFormerOptions);
    }

    /// <summary>Whether a former route of the service is pending for another service.</summary>
    internal static bool AwaitsNewOwner(StateSnapshot state, Service service, HttpRoute route) =>
        RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is { } owner && owner.Id != service.Id
        && owner.PendingRoutes.Contains(GatewayOptions.NameOf(route));

    /// <summary>Whether no service owns a former route, and its old service has no domains left. Such a service, which
    /// may be awaiting pruning, keeps serving the route.</summary>
    internal static bool IsOrphaned(StateSnapshot state, Service service, HttpRoute route) =>
        RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is null && !GatewayOptions.Domains.IsSet(service.Spec);

    /// <summary>Whether the service gets the requests of another service's pending route through a broader route of its
    /// own. For example, its example.com covers a pending example.com/api.</summary>
    internal static bool CoversPendingRoute(StateSnapshot state, FormerRoutes former) =>
        former.Covered.Any(name => RouteNames.OwnerOf(state, name)?.PendingRoutes.Contains(name) == true);
}
