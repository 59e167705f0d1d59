using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>
/// Moves an HTTP route between services of a stack without downtime. A route's name is its host and path, and its owner
/// is the service whose spec has it. Pure. The steps are:
/// 1. <see cref="Begin"/>: a deployment marks the route as pending for its new owner, and as former for its old owner.
/// 2. <see cref="EffectiveSpec"/>: the gateway keeps sending the route's requests to the old owner.
/// 3. <see cref="Decide"/>: once the new owner is ready, both marks are cleared, which cuts the traffic over.
/// </summary>
/// <remarks>A new route also waits if it takes requests from another service's shorter path or wildcard host, as
/// <c>example.com/api</c> does from <c>example.com</c>. The broader route is said to cover the new one.</remarks>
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
        var stackRoutes = services.SelectMany(service => NamesOf(service.Spec)).ToHashSet(StringComparer.Ordinal);
        // Compare with what is served now, not with the old specs: an earlier cutover may be unfinished.
        var asServed = services.Select(service => before.Service(service.Id)).OfType<Service>()
            .ToDictionary(old => old.Id, old => old with { Spec = EffectiveSpec(before, old) });
        var servedBy = ServicesByRoute(asServed.Values);
        var pendingByOwner = services.ToDictionary(owner => owner.Id, owner => GatewayOptions.RoutesOf(owner.Spec)
            .Where(route => NeedsCutover(before, after, servedBy, route, owner.Id)).ToList());
        var coveredByService = CoveredRoutes(pendingByOwner.Values.SelectMany(routes => routes), servedBy);
        foreach (var service in services)
        {
            var pending = pendingByOwner[service.Id].Select(GatewayOptions.NameOf).ToImmutableArray();
            var isPruned = !GatewayOptions.Domains.IsSet(service.Spec) && !requested.Contains(service.Spec.Name);
            var former = asServed.TryGetValue(service.Id, out var old)
                ? FormerRoutesOf(before, old, service.Spec, stackRoutes, [.. coveredByService[service.Id]], isPruned)
                : null;
            if (!pending.SequenceEqual(service.PendingRoutes) || former is not null || service.FormerRoutes is not null)
                yield return Change.Update(service with { PendingRoutes = pending, FormerRoutes = former });
        }
    }

    /// <summary>The routes that the old owner serves until the cutover: those that move within the stack, or all of its
    /// removed routes if the service is pruned.</summary>
    /// <returns>null if the service keeps no route and covers no pending route</returns>
    private static FormerRoutes? FormerRoutesOf(StateSnapshot before, Service old, ServiceSpec next,
        HashSet<string> stackRoutes, ImmutableArray<string> covered, bool isPruned)
    {
        var removed = GatewayOptions.RoutesOf(old.Spec).ExceptBy(NamesOf(next), GatewayOptions.NameOf);
        var kept = removed.Where(route => isPruned || stackRoutes.Contains(GatewayOptions.NameOf(route))).ToList();
        if (kept.Count == 0 && covered.IsEmpty)
            return null;
        // A route with port 0 uses an inferred port. If the new spec has no such route, inference ends: store the port.
        var port = TargetPorts.IsNeeded(next) ? 0 : InferredPortOf(before, old);
        return new FormerRoutes
        {
            Routes = [.. kept.Select(r => r is { Port: 0, RedirectTo: "" } ? r with { Port = port } : r)],
            Labels = ProxyLabelsOf(old.Spec), Covered = covered, IsPruned = isPruned,
        };
    }

    private static ILookup<string, ServiceId> ServicesByRoute(IEnumerable<Service> services) => services
        .SelectMany(service => NamesOf(service.Spec), (service, name) => (name, service.Id))
        .ToLookup(pair => pair.name, pair => pair.Id, StringComparer.Ordinal);

    /// <summary>By service: the names of the pending routes that one of its routes covers.</summary>
    private static ILookup<ServiceId, string> CoveredRoutes(
        IEnumerable<HttpRoute> pending, ILookup<string, ServiceId> servedBy) => (
        from route in pending
        let covering = MatchingNames(route).FirstOrDefault(servedBy.Contains)
        where covering is not null && covering != GatewayOptions.NameOf(route)
        from server in servedBy[covering]
        select (server, route)).ToLookup(pair => pair.server, pair => GatewayOptions.NameOf(pair.route));

    /// <summary>Whether another service gets the route's requests now, and can keep them until the cutover.</summary>
    /// <param name="servedBy">by route name: the stack's services that serve it before the deployment</param>
    private static bool NeedsCutover(
        StateSnapshot before, StateSnapshot after, ILookup<string, ServiceId> servedBy, HttpRoute route,
        ServiceId newOwner)
    {
        // The requests go to the most specific matching route that is served now. Outside this stack, a route counts as
        // served if its owner waits for no cutover at all.
        var current = MatchingNames(route).FirstOrDefault(
            name => servedBy.Contains(name) || OwnerOf(before, name) is { PendingRoutes.IsEmpty: true });
        if (current is null || servedBy[current].Contains(newOwner))
            return false;
        if (current == GatewayOptions.NameOf(route))
            return servedBy.Contains(current); // only this stack's services keep serving a route that they lose
        return OwnerOf(after, current) is not null; // a covering route serves nothing once the deployment removes it
    }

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
        var routes = GatewayOptions.RoutesOf(spec).ExceptBy(service.PendingRoutes, GatewayOptions.NameOf).ToList();
        if (former.Count == 0 && !CoversPendingRoute(state, service))
            return WithRoutes(spec, routes);
        var labels = spec.Labels.RemoveRange(ProxyLabelsOf(spec).Keys).SetItems(service.FormerRoutes!.Labels);
        var withOldOptions = spec with { Labels = labels };
        // A service that still has domains uses its new options, but removed access rules apply until the cutover.
        return GatewayOptions.Domains.IsSet(spec)
            ? AccessRules.KeepRemoved(WithRoutes(spec, [.. routes, .. former]), withOldOptions)
            : WithRoutes(withOldOptions, former);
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

    /// <summary>The names of the routes that could receive this route's requests, in the gateway's order.</summary>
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

    /// <summary>The former routes that the service still serves. A route with a new owner is served until the cutover.
    /// An unowned route is served only by a service that has no domains left, such as one awaiting pruning.</summary>
    private static IEnumerable<HttpRoute> ServedFormerRoutes(StateSnapshot state, Service service) =>
        (service.FormerRoutes?.Routes ?? []).Where(route =>
            RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is { } owner
                ? owner.Id != service.Id && owner.PendingRoutes.Contains(GatewayOptions.NameOf(route))
                : !GatewayOptions.Domains.IsSet(service.Spec));

    private static bool CoversPendingRoute(StateSnapshot state, Service service) =>
        (service.FormerRoutes?.Covered ?? []).Any(name => OwnerOf(state, name)?.PendingRoutes.Contains(name) == true);

    /// <summary>Clears the former routes, or restores them if the new owner was removed before the cutover.</summary>
    /// <returns>no changes while a cutover is pending</returns>
    private static ImmutableArray<Change> ClearOrRestoreFormer(ReconcileContext context, Service service)
    {
        var (state, former) = (context.State, service.FormerRoutes!);
        var stillServed = ServedFormerRoutes(state, service).ToList();
        var awaitsOwner = stillServed.Exists(route => RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is not null);
        if (awaitsOwner || CoversPendingRoute(state, service))
            return [];
        var cleared = service with { FormerRoutes = null };
        var restored = cleared with { Spec = EffectiveSpec(state, service) };
        // Any route that is still served has no owner, or the method would have returned above.
        var areAllUnowned = !former.Routes.IsEmpty && stillServed.Count == former.Routes.Length;
        return areAllUnowned && RouteAdmission.Check(state, restored) is null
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
