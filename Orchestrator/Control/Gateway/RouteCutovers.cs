using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Moves an HTTP route between services of a stack without downtime. A route's name is its host and path, and
/// its owner is the service whose spec has it. Pure. The steps are:
/// 1. <see cref="Begin"/>: a deployment marks the route as pending for its new owner, and as former for its old owner.
/// 2. <see cref="EffectiveSpec"/>: the old owner still serves the route, so the gateway sends it the requests.
/// 3. <see cref="Decide"/>: once the new owner is ready, both marks are cleared, which cuts the traffic over.</summary>
/// <remarks>A new <c>example.com/api</c> is also pending if another service's broader route, such as <c>example.com</c>
/// or a wildcard, gets those requests now. That service records the new route in <c>FormerRoutes.Covered</c>.</remarks>
public static class RouteCutovers
{
    /// <summary>Frees the routes of a service that is to be pruned, so that another service can use them.</summary>
    public static IEnumerable<Change> Release(StateSnapshot state, Service service, DateTimeOffset now)
    {
        var labels = service.Spec.Labels.RemoveRange(ProxyLabelsOf(service.Spec).Keys);
        var next = service with { Spec = service.Spec with { Labels = labels } };
        return Revisions.AddNext(state, service, next, UpdateState.Updating, Revisions.InProgress, now);
    }

    /// <param name="before">the state of the stack's namespace before the deployment</param>
    /// <param name="after">that state with the deployment's changes applied</param>
    /// <param name="requested">the names of the services that the deployment describes</param>
    public static IEnumerable<Change> Begin(
        StateSnapshot before, StateSnapshot after, string stack, IReadOnlyCollection<string> requested)
    {
        var services = new StackObjects(after, stack).Services.ToList();
        // Compare with what is served now, not with the old specs: an earlier cutover may be unfinished.
        var oldServices = services.Select(service => before.Service(service.Id)).OfType<Service>()
            .ToDictionary(old => old.Id, old => old with { Spec = EffectiveSpec(before, old) });
        var servedBy = ServicesByRoute(oldServices.Values);

        // First find the routes that each service gains from another one.
        var pendingByOwner = services.ToDictionary(owner => owner.Id, owner => GatewayOptions.RoutesOf(owner.Spec)
            .Where(route => NeedsCutover(before, after, servedBy, route, owner.Id)).ToList());

        // Then record what each service loses: whole routes, or the part of a broader route that a new one takes.
        var newRouteNames = services.SelectMany(service => NamesOf(service.Spec)).ToHashSet(StringComparer.Ordinal);
        var lostParts = CoveredRoutes(pendingByOwner.Values.SelectMany(routes => routes), servedBy);
        foreach (var service in services)
        {
            var pending = pendingByOwner[service.Id].Select(GatewayOptions.NameOf).ToImmutableArray();
            var isPruned = !GatewayOptions.Domains.IsSet(service.Spec) && !requested.Contains(service.Spec.Name);
            var former = oldServices.TryGetValue(service.Id, out var old)
                ? FormerRoutesOf(before, old, service.Spec, newRouteNames, [.. lostParts[service.Id]], isPruned)
                : null;
            if (!pending.SequenceEqual(service.PendingRoutes) || former is not null || service.FormerRoutes is not null)
                yield return Change.Update(service with { PendingRoutes = pending, FormerRoutes = former });
        }
    }

    /// <summary>Whether another service gets the route's requests now, and can keep them until the cutover.</summary>
    /// <param name="servedBy">by route name: the stack's services that serve it before the deployment</param>
    private static bool NeedsCutover(
        StateSnapshot before, StateSnapshot after, ILookup<string, ServiceId> servedBy, HttpRoute route,
        ServiceId newOwner)
    {
        var currentRoute = MatchingNames(route) // the gateway uses the first of these that is served
            .FirstOrDefault(name => servedBy.Contains(name) || IsServedOutsideStack(name));
        if (currentRoute is null || servedBy[currentRoute].Contains(newOwner))
            return false; // no service gets these requests, or the new owner gets them already
        var isSameRoute = currentRoute == GatewayOptions.NameOf(route);
        // Only this stack's services keep serving a route that they lose. A broader route must outlast the deployment.
        return isSameRoute ? servedBy.Contains(currentRoute) : OwnerOf(after, currentRoute) is not null;

        // Another stack's service is ignored while it has pending routes, as this route may be one of them.
        bool IsServedOutsideStack(string name) => OwnerOf(before, name) is { PendingRoutes.IsEmpty: true };
    }

    /// <summary>The routes that the old owner serves until the cutover: those that move within the stack, or all of its
    /// removed routes if the service is pruned. Null if there are none, and <c>covered</c> is empty too.</summary>
    private static FormerRoutes? FormerRoutesOf(StateSnapshot before, Service old, ServiceSpec newSpec,
        HashSet<string> newRouteNames, ImmutableArray<string> covered, bool isPruned)
    {
        var removed = GatewayOptions.RoutesOf(old.Spec).ExceptBy(NamesOf(newSpec), GatewayOptions.NameOf);
        var kept = removed.Where(route => isPruned || newRouteNames.Contains(GatewayOptions.NameOf(route))).ToList();
        if (kept.Count == 0 && covered.IsEmpty)
            return null;
        // A route with port 0 uses an inferred port. If the new spec has no such route, inference ends: store the port.
        var port = TargetPorts.IsNeeded(newSpec) ? 0 : InferredPortOf(before, old);
        return new FormerRoutes
        {
            Routes = [.. kept.Select(r => r is { Port: 0, RedirectTo: "" } ? r with { Port = port } : r)],
            Labels = ProxyLabelsOf(old.Spec), Covered = covered, IsPruned = isPruned,
        };
    }

    private static ILookup<string, ServiceId> ServicesByRoute(IEnumerable<Service> services) => services
        .SelectMany(service => NamesOf(service.Spec), (service, name) => (name, service.Id))
        .ToLookup(pair => pair.name, pair => pair.Id, StringComparer.Ordinal);

    /// <summary>By service: the names of the pending routes whose requests it gets through a broader route.</summary>
    private static ILookup<ServiceId, string> CoveredRoutes(
        IEnumerable<HttpRoute> pending, ILookup<string, ServiceId> servedBy) => (
        from route in pending
        let currentRoute = MatchingNames(route).FirstOrDefault(servedBy.Contains)
        where currentRoute is not null && currentRoute != GatewayOptions.NameOf(route)
        from service in servedBy[currentRoute]
        select (service, route)).ToLookup(pair => pair.service, pair => GatewayOptions.NameOf(pair.route));

    /// <summary>Whether a route takes requests from another service's shorter path or wildcard host. Outside a
    /// deployment, as with <c>docker stack deploy</c>, it does so before its own tasks are ready.</summary>
    public static bool ShadowsAnotherService(StateSnapshot state, Service service) =>
        GatewayOptions.RoutesOf(service.Spec).SelectMany(MatchingNames)
            .Any(name => OwnerOf(state, name) is { } owner && owner.Id != service.Id);

    private static Service? OwnerOf(StateSnapshot state, string routeName) =>
        RouteIndex.Of(state).OwnerOf(HostOf(routeName), PathOf(routeName));

    /// <summary>The spec that the gateway enforces: minus pending routes, plus former ones still served.</summary>
    public static ServiceSpec EffectiveSpec(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (service is { PendingRoutes.IsEmpty: true, FormerRoutes: null })
            return spec;
        var former = ServedFormerRoutes(state, service).ToList();
        var ownRoutes = GatewayOptions.RoutesOf(spec).ExceptBy(service.PendingRoutes, GatewayOptions.NameOf).ToList();
        if (former.Count == 0 && !CoversPendingRoute(state, service))
            return WithRoutes(spec, ownRoutes); // the service has no traffic left to hand over
        var labels = spec.Labels.RemoveRange(ProxyLabelsOf(spec).Keys).SetItems(service.FormerRoutes!.Labels);
        var withOldProxyOptions = spec with { Labels = labels };
        if (!GatewayOptions.Domains.IsSet(spec)) // it serves only former routes, so their old options apply in full
            return WithRoutes(withOldProxyOptions, former);
        // The new options apply, but the access rules that they remove still protect the traffic until the cutover.
        return AccessRules.KeepRemoved(WithRoutes(spec, [.. ownRoutes, .. former]), withOldProxyOptions);
    }

    /// <summary>The stack's next step: clears the pending routes of one ready service, or its former routes.</summary>
    /// <param name="context">its state is limited to the stack's namespace</param>
    public static Decision Decide(ReconcileContext context, string stack)
    {
        DateTimeOffset? requeueAt = null;
        var inCutover = RouteIndexKeys.ServicesWithPrefix(context.State, RouteIndexKeys.OnCutovers); // an index lookup
        foreach (var service in inCutover.Where(new StackObjects(context.State, stack).Owns))
        {
            if (service.FormerRoutes is not null && ClearOrRestoreFormer(context, service) is { IsEmpty: false } step)
                return new(step, null);
            if (service.PendingRoutes.IsEmpty || Revisions.WasRolledBack(service))
                continue;
            var rollout = new ServiceRollout(context, service, DateTimeOffset.MinValue);
            var status = rollout.Decide();
            if (status.Stage == RolloutStage.Ready && AllTasksListen(rollout))
                return new([Change.Update(service with { PendingRoutes = [] })], null);
            requeueAt = new[] { requeueAt, status.RequeueAt }.Min();
        }
        return new([], requeueAt);
    }

    /// <summary>The rollout status of a service whose tasks are ready, but whose cutover is still pending.</summary>
    internal static RolloutStatus StatusOf(ServiceRollout rollout, DateTimeOffset now)
    {
        var route = rollout.Service.PendingRoutes[0];
        if (AllTasksListen(rollout))
            return new(RolloutStage.Pending, $"taking over {route}");
        var deadline = rollout.Tasks.Max(task => task.RunningSince ?? task.Meta.CreatedAt)
            + ServiceOptions.UpdateDeadline.Of(rollout.Service.Spec);
        var reason = $"its tasks do not listen on their port, so it has not taken over {route}";
        return deadline > now ? new(RolloutStage.Pending, reason, deadline) : new(RolloutStage.Failed, reason);
    }

    /// <summary>The names of the routes that could receive this route's requests, most specific first.</summary>
    public static IEnumerable<string> MatchingNames(HttpRoute route)
    {
        List<string> hosts = [route.Host];
        if (!DomainName.IsWildcard(route.Host) && route.Host.Split('.', 2) is [_, var parent])
            hosts.Add($"*.{parent}");
        foreach (var host in hosts)
        {
            for (var path = route.Path; path.Length > 0; path = path[..path.LastIndexOf('/')])
                yield return host + path;
            yield return host;
        }
    }

    public static string HostOf(string name) => name.Split('/', 2)[0];

    public static string PathOf(string name) => name[HostOf(name).Length..];

    /// <summary>Without a health check, a task counts as running even before it listens on its port.</summary>
    private static bool AllTasksListen(ServiceRollout rollout) => rollout.Tasks
        .TrueForAll(task => !task.Status.IsServing || task.Status.Detected is { Listening.IsEmpty: false });

    private static IEnumerable<HttpRoute> ServedFormerRoutes(StateSnapshot state, Service service) =>
        (service.FormerRoutes?.Routes ?? []).Where(route =>
            RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is { } owner
                // A route with a new owner is served until the cutover.
                ? owner.Id != service.Id && owner.PendingRoutes.Contains(GatewayOptions.NameOf(route))
                // An unowned route is served only by a service that has no domains left, such as one awaiting pruning.
                : !GatewayOptions.Domains.IsSet(service.Spec));

    private static bool CoversPendingRoute(StateSnapshot state, Service service) =>
        (service.FormerRoutes?.Covered ?? []).Any(name => OwnerOf(state, name)?.PendingRoutes.Contains(name) == true);

    /// <summary>Clears the former routes once no cutover is pending. If the service still serves all of them then, no
    /// other service has taken any, as when the new owner was removed. They return to its spec, if valid.</summary>
    private static ImmutableArray<Change> ClearOrRestoreFormer(ReconcileContext context, Service service)
    {
        var (state, former) = (context.State, service.FormerRoutes!);
        var stillServed = ServedFormerRoutes(state, service).ToList();
        var awaitsOwner = stillServed.Exists(route => RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is not null);
        if (awaitsOwner || CoversPendingRoute(state, service))
            return []; // a cutover is pending
        var cleared = service with { FormerRoutes = null };
        var restored = cleared with { Spec = EffectiveSpec(state, service) };
        var servesAll = !former.Routes.IsEmpty && stillServed.Count == former.Routes.Length;
        return servesAll && RouteAdmission.Check(state, restored) is null
            ? [.. Revisions.AddNext(state, service, restored, UpdateState.Updating, Revisions.InProgress, context.Now)]
            : [Change.Update(cleared)];
    }

    private static int InferredPortOf(StateSnapshot state, Service old) => state.TasksOf(old.Id).Values
        .Where(task => task.Status.IsServing).Select(task => TargetPorts.Of(state, old, task))
        .FirstOrDefault(port => port > 0, TargetPorts.Declared(old.Spec));

    private static IEnumerable<string> NamesOf(ServiceSpec spec) =>
        GatewayOptions.RoutesOf(spec).Select(GatewayOptions.NameOf);

    /// <summary>The labels that configure the proxy, except those that the service mesh still needs.</summary>
    private static ImmutableSortedDictionary<string, string> ProxyLabelsOf(ServiceSpec spec) =>
        StringMap.Empty.AddRange(spec.Labels.Where(label => HttpOptions.Ports.IsSet(spec)
            ? GatewayOptions.All.Any(option => option.Label == label.Key)
            : GatewayRules.DependsOnProxy(label.Key)));

    public static ServiceSpec WithRoutes(ServiceSpec spec, IEnumerable<HttpRoute> routes)
    {
        var labels = spec.Labels.Remove(GatewayOptions.Domains.Label).Remove(GatewayOptions.Redirects.Label);
        foreach (var group in routes.GroupBy(route => route.RedirectTo.Length > 0))
            labels = labels.Add(
                group.Key ? GatewayOptions.Redirects.Label : GatewayOptions.Domains.Label,
                string.Join(',', group.Select(ItemOf)));
        return RouteOverrides.WithItems(spec with { Labels = labels }, RouteOptions.Overrides.Of(spec));

        static string ItemOf(HttpRoute route) => route switch
        {
            { RedirectTo.Length: > 0 } => $"{route.Host}={route.RedirectTo}",
            { Port: > 0 } => $"{GatewayOptions.NameOf(route)}={route.Port}",
            _ => GatewayOptions.NameOf(route),
        };
    }
}
