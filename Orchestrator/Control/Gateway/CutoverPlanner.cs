using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Finds the HTTP routes whose requests a deployment moves from one service to another. Pure. Requests move:
/// 1. with a whole route, such as <c>example.com</c>, that leaves one service's spec and enters another's, or
/// 2. to a new narrower route, such as <c>example.com/api</c>, while the broader route stays with its service.
/// The new owner lists the route as pending. The old service lists it as former (1) or as covered (2).</summary>
internal sealed class CutoverPlanner
{
    private readonly StateSnapshot _before, _after;
    private readonly List<Service> _services;
    private readonly Dictionary<ServiceId, Service> _oldServices;
    private readonly ILookup<string, ServiceId> _oldServicesByRoute;

    public CutoverPlanner(StateSnapshot before, StateSnapshot after, string stack)
    {
        (_before, _after) = (before, after);
        _services = new StackObjects(after, stack).Services.ToList();
        // Compare with what is served now, not with the old specs: an earlier cutover may be unfinished.
        _oldServices = _services.Select(service => before.Service(service.Id)).OfType<Service>()
            .ToDictionary(old => old.Id, old => old with { Spec = RouteCutovers.EffectiveSpec(before, old) });
        _oldServicesByRoute = _oldServices.Values.SelectMany(old => NamesOf(old.Spec), (old, name) => (name, old.Id))
            .ToLookup(pair => pair.name, pair => pair.Id, StringComparer.Ordinal);
    }

    public IEnumerable<Change> Plan(IReadOnlyCollection<string> requested)
    {
        var pendingByService = _services.ToDictionary(service => service.Id, service =>
            GatewayOptions.RoutesOf(service.Spec).Where(route => NeedsCutover(route, service.Id)).ToList());
        var newRouteNames = _services.SelectMany(service => NamesOf(service.Spec)).ToHashSet(StringComparer.Ordinal);
        var covered = CoveredRoutes(pendingByService.Values.SelectMany(routes => routes));
        foreach (var service in _services)
        {
            var pending = pendingByService[service.Id].Select(GatewayOptions.NameOf).ToImmutableArray();
            var isPruned = !GatewayOptions.Domains.IsSet(service.Spec) && !requested.Contains(service.Spec.Name);
            var former = _oldServices.TryGetValue(service.Id, out var old)
                ? FormerRoutesOf(old, service.Spec, newRouteNames, [.. covered[service.Id]], isPruned)
                : null;
            if (!pending.SequenceEqual(service.PendingRoutes) || former is not null || service.FormerRoutes is not null)
                yield return Change.Update(service with { PendingRoutes = pending, FormerRoutes = former });
        }
    }

    /// <summary>Whether another service gets the route's requests now, and can keep them until the cutover.</summary>
    private bool NeedsCutover(HttpRoute route, ServiceId newOwner)
    {
        var currentRoute = RouteCutovers.MatchingNames(route) // the gateway uses the first of these that is served
            .FirstOrDefault(name => _oldServicesByRoute.Contains(name) || IsServedByAnotherStack(name));
        if (currentRoute is null || _oldServicesByRoute[currentRoute].Contains(newOwner))
            return false; // no service gets these requests, or the new owner gets them already
        if (currentRoute == GatewayOptions.NameOf(route))
            return _oldServicesByRoute.Contains(currentRoute); // case 1: other stacks keep no former routes
        return RouteCutovers.OwnerOf(_after, currentRoute) is not null; // case 2: only if the broader route remains
    }

    /// <summary>An owner with pending routes does not count, because it may not serve this route yet.</summary>
    private bool IsServedByAnotherStack(string routeName) =>
        RouteCutovers.OwnerOf(_before, routeName) is { PendingRoutes.IsEmpty: true };

    /// <summary>The routes that the old owner serves until the cutover: those that move within the stack, or all of its
    /// removed routes if the service is pruned. Null if there are none, and <c>covered</c> is empty too.</summary>
    private FormerRoutes? FormerRoutesOf(
        Service old, ServiceSpec newSpec, HashSet<string> newRouteNames, ImmutableArray<string> covered, bool isPruned)
    {
        var removed = GatewayOptions.RoutesOf(old.Spec).ExceptBy(NamesOf(newSpec), GatewayOptions.NameOf);
        var former = removed.Where(route => isPruned || newRouteNames.Contains(GatewayOptions.NameOf(route))).ToList();
        if (former.Count == 0 && covered.IsEmpty)
            return null;
        // A route with port 0 uses an inferred port. If the new spec has no such route, inference ends: store the port.
        var port = TargetPorts.IsNeeded(newSpec) ? 0 : InferredPortOf(old);
        return new FormerRoutes
        {
            Routes = [.. former.Select(r => r is { Port: 0, RedirectTo: "" } ? r with { Port = port } : r)],
            Labels = RouteCutovers.ProxyLabelsOf(old.Spec), Covered = covered, IsPruned = isPruned,
        };
    }

    /// <summary>By service: the names of the pending routes whose requests it gets through a broader route.</summary>
    private ILookup<ServiceId, string> CoveredRoutes(IEnumerable<HttpRoute> pending) => (
        from route in pending
        let currentRoute = RouteCutovers.MatchingNames(route).FirstOrDefault(_oldServicesByRoute.Contains)
        where currentRoute is not null && currentRoute != GatewayOptions.NameOf(route)
        from service in _oldServicesByRoute[currentRoute]
        select (service, route)).ToLookup(pair => pair.service, pair => GatewayOptions.NameOf(pair.route));

    private int InferredPortOf(Service old) => _before.TasksOf(old.Id).Values
        .Where(task => task.Status.IsServing).Select(task => TargetPorts.Of(_before, old, task))
        .FirstOrDefault(port => port > 0, TargetPorts.Declared(old.Spec));

    private static IEnumerable<string> NamesOf(ServiceSpec spec) =>
        GatewayOptions.RoutesOf(spec).Select(GatewayOptions.NameOf);
}
