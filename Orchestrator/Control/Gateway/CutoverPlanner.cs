using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Gateway;

/// <summary>Finds the HTTP routes whose requests a deployment moves from one service to another, and marks them. The
/// gateway sends these requests to the old service until the new owner is ready. Pure.</summary>
/// <remarks>The new owner lists such a route as pending. The old service lists it in one of two ways:
/// - as former, if the route itself moves: <c>example.com</c> leaves one service's spec and enters another's.
/// - as covered, if a new <c>example.com/api</c> takes requests from its broader route <c>example.com</c>.</remarks>
public sealed class CutoverPlanner
{
    private readonly StateSnapshot _before, _after;
    private readonly List<Service> _services; // the stack's services after the deployment

    /// <summary>The stack's services before the deployment, with the routes that the gateway sends to them. These
    /// routes can differ from the stored ones, because an earlier cutover may be unfinished.</summary>
    private readonly Dictionary<ServiceId, Service> _oldServices;

    private readonly ILookup<string, ServiceId> _oldServicesByRoute;

    /// <param name="before">the state of the stack's namespace before the deployment</param>
    /// <param name="after">that state with the deployment's changes applied</param>
    public CutoverPlanner(StateSnapshot before, StateSnapshot after, string stack)
    {
        (_before, _after) = (before, after);
        _services = new StackObjects(after, stack).Services.ToList();
        _oldServices = _services.Select(service => before.Service(service.Id)).OfType<Service>()
            .ToDictionary(old => old.Id, old => old with { Spec = RouteCutovers.EffectiveSpec(before, old) });
        _oldServicesByRoute = _oldServices.Values
            .SelectMany(old => RouteNames.Of(old.Spec), (old, name) => (name, old.Id))
            .ToLookup(pair => pair.name, pair => pair.Id, StringComparer.Ordinal);
    }

    /// <param name="deployed">the names of the services that the deployment describes; it may prune the others</param>
    public IEnumerable<Change> Plan(IReadOnlyCollection<string> deployed)
    {
        var pendingByService = _services.ToDictionary(service => service.Id, service =>
            GatewayOptions.RoutesOf(service.Spec).Where(route => IsPending(route, service.Id)).ToList());
        var coveredByService = CoveredRoutes(pendingByService.Values.SelectMany(routes => routes));
        var stackRoutes = _services.SelectMany(service => RouteNames.Of(service.Spec)).ToHashSet();
        foreach (var service in _services)
        {
            var pending = pendingByService[service.Id].Select(GatewayOptions.NameOf).ToImmutableArray();
            // RouteCutovers.Release has already removed the domains of a service that is to be pruned.
            var isPruned = !GatewayOptions.Domains.IsSet(service.Spec) && !deployed.Contains(service.Spec.Name);
            var former = FormerRoutesOf(service, stackRoutes, [.. coveredByService[service.Id]], isPruned);
            if (!pending.SequenceEqual(service.PendingRoutes) || former is not null || service.FormerRoutes is not null)
                yield return Change.Update(service with { PendingRoutes = pending, FormerRoutes = former });
        }
    }

    /// <summary>Whether another service gets the route's requests now, and can keep them until the cutover.</summary>
    private bool IsPending(HttpRoute route, ServiceId newOwner)
    {
        // Matching lists the route's own name, and then the broader ones. The gateway uses the first that is served.
        if (RouteNames.Matching(route).FirstOrDefault(IsServedAnywhere) is not { } currentRoute)
            return false; // no service gets these requests
        var servicesInStack = _oldServicesByRoute[currentRoute];
        if (servicesInStack.Contains(newOwner))
            return false;
        // If the route itself moves, only a service of this stack can keep it, as a former route.
        if (currentRoute == GatewayOptions.NameOf(route))
            return servicesInStack.Any();
        // A broader route can keep the requests only if it still exists after the deployment.
        return RouteNames.OwnerOf(_after, currentRoute) is not null;
    }

    /// <summary>Whether any service serves the route before the deployment. A service outside the stack counts only if
    /// it has no pending routes. Otherwise this route could be pending, and so not be served yet.</summary>
    private bool IsServedAnywhere(string routeName) => _oldServicesByRoute.Contains(routeName)
        || RouteNames.OwnerOf(_before, routeName) is { PendingRoutes.IsEmpty: true };

    /// <summary>Maps each old service to the names of the pending routes that it covers: a service with example.com
    /// covers a pending example.com/api. Services outside the stack are omitted, because they get no marks.</summary>
    private ILookup<ServiceId, string> CoveredRoutes(IEnumerable<HttpRoute> pending) => (
        from route in pending
        let name = GatewayOptions.NameOf(route)
        let closestInStack = RouteNames.Matching(route).FirstOrDefault(_oldServicesByRoute.Contains)
        where closestInStack is not null && closestInStack != name
        from service in _oldServicesByRoute[closestInStack]
        select (service, name)).ToLookup(pair => pair.service, pair => pair.name);

    /// <summary>The routes that have left the service's spec, but that it serves until the cutover. These are the ones
    /// that move within the stack, or all of them if the service is pruned.</summary>
    /// <param name="stackRoutes">the names of all of the stack's routes after the deployment</param>
    /// <returns>null if the service has neither former nor covered routes</returns>
    private FormerRoutes? FormerRoutesOf(
        Service service, HashSet<string> stackRoutes, ImmutableArray<string> covered, bool isPruned)
    {
        if (!_oldServices.TryGetValue(service.Id, out var old))
            return null;
        var removed = GatewayOptions.RoutesOf(old.Spec).ExceptBy(RouteNames.Of(service.Spec), GatewayOptions.NameOf);
        var former = removed.Where(route => isPruned || stackRoutes.Contains(GatewayOptions.NameOf(route))).ToList();
        var earlier = old.FormerRoutes; // see MovingRoutes.Returning
        var returning = MovingRoutes.Returning(service with { FormerRoutes = earlier, PendingRoutes = [] }).ToList();
        if (former.Count == 0 && covered.IsEmpty)
            return returning.Count == 0 ? null : new FormerRoutes { Routes = [.. returning], Labels = earlier!.Labels };
        // A route with port 0 uses a port that is inferred from the tasks, but only while the spec has such a route. If
        // the new spec has none, the former routes store the port that was inferred before the deployment.
        var port = TargetPorts.HasRouteWithoutPort(service.Spec) ? 0 : InferredPortOf(old);
        return new FormerRoutes
        {
            Routes =
                [.. former.Select(r => r is { Port: 0, RedirectTo: "" } ? r with { Port = port } : r), .. returning],
            Labels = RouteLabels.OfDomains(old.Spec), Covered = covered, IsPruned = isPruned,
        };
    }

    private int InferredPortOf(Service old) => _before.TasksOf(old.Id).Values
        .Where(task => task.Status.IsServing).Select(task => TargetPorts.Of(_before, old, task))
        .FirstOrDefault(port => port > 0, TargetPorts.Declared(old.Spec));
}
