using Orchestrator.Control.Secrets;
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
public static class RouteCutovers
{
    /// <summary>Before step 1: frees the routes of a service that is to be pruned, if another one needs them.</summary>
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
        StateSnapshot before, StateSnapshot after, string stack, IReadOnlyCollection<string> requested) =>
        new CutoverPlanner(before, after, stack).Plan(requested);

    /// <summary>Whether a route takes requests from another service's shorter path or wildcard host. Outside a
    /// deployment, as with <c>docker stack deploy</c>, it does so before its own tasks are ready.</summary>
    public static bool ShadowsAnotherService(StateSnapshot state, Service service) =>
        GatewayOptions.RoutesOf(service.Spec).SelectMany(MatchingNames)
            .Any(name => OwnerOf(state, name) is { } owner && owner.Id != service.Id);

    internal static Service? OwnerOf(StateSnapshot state, string routeName) =>
        RouteIndex.Of(state).OwnerOf(HostOf(routeName), PathOf(routeName));

    /// <summary>The spec that the gateway enforces: minus pending routes, plus former ones still served.</summary>
    public static ServiceSpec EffectiveSpec(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (service is { PendingRoutes.IsEmpty: true, FormerRoutes: null })
            return spec;
        var formerRoutes = ServedFormerRoutes(state, service).ToList();
        var ownRoutes = GatewayOptions.RoutesOf(spec).ExceptBy(service.PendingRoutes, GatewayOptions.NameOf).ToList();
        var hasTrafficToHandOver = formerRoutes.Count > 0 || ServesPendingThroughBroaderRoute(state, service);
        if (!hasTrafficToHandOver)
            return WithRoutes(spec, ownRoutes);
        var labels = spec.Labels.RemoveRange(ProxyLabelsOf(spec).Keys).SetItems(service.FormerRoutes!.Labels);
        var withOldProxyOptions = spec with { Labels = labels };
        if (!GatewayOptions.Domains.IsSet(spec)) // it serves only former routes, so their old options apply in full
            return WithRoutes(withOldProxyOptions, formerRoutes);
        // The new options apply, but the access rules that they remove still protect the traffic until the cutover.
        return AccessRules.KeepRemoved(WithRoutes(spec, [.. ownRoutes, .. formerRoutes]), withOldProxyOptions);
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
            if (service.PendingRoutes.IsEmpty || Revisions.WasRolledBack(service)
                || HasReturnedToOlderVersion(context.State, service, stack))
                continue;
            var rollout = new ServiceRollout(context, service, DateTimeOffset.MinValue);
            var status = rollout.Decide();
            if (status.Stage == RolloutStage.Ready && AllTasksListen(rollout))
                return new([Change.Update(service with { PendingRoutes = [] })], null);
            requeueAt = new[] { requeueAt, status.RequeueAt }.Min();
        }
        return new([], requeueAt);
    }

    /// <summary>Whether the service no longer has the deployed version, but one from before its pending routes. Unlike
    /// the update status, this outlasts later changes such as scaling.</summary>
    private static bool HasReturnedToOlderVersion(StateSnapshot state, Service service, string stack)
    {
        var deployed = new StackRevisions(state, stack).All.LastOrDefault(revision => !revision.IsExternal)?.Services
            .FirstOrDefault(recorded => recorded.Spec.Name == service.Spec.Name)?.Spec;
        return deployed is not null && !IsCurrentVersion(deployed) && state.RevisionsOf(service.Id).Any(old =>
            IsCurrentVersion(old.Spec)
            && !GatewayOptions.RoutesOf(old.Spec).Select(GatewayOptions.NameOf).Contains(service.PendingRoutes[0]));

        bool IsCurrentVersion(ServiceSpec spec) => FileVersions.AreSameRelease(spec, service.Spec);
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
        (service.FormerRoutes?.Routes ?? []).Where(route => IsStillServedBy(state, service, route));

    private static bool IsStillServedBy(StateSnapshot state, Service oldOwner, HttpRoute route)
    {
        if (RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is { } newOwner)
            return newOwner.Id != oldOwner.Id && newOwner.PendingRoutes.Contains(GatewayOptions.NameOf(route));
        // An unowned route is served only by a service that has no domains left, such as one awaiting pruning.
        return !GatewayOptions.Domains.IsSet(oldOwner.Spec);
    }

    /// <summary>For example, it serves example.com while another service's example.com/api is pending.</summary>
    private static bool ServesPendingThroughBroaderRoute(StateSnapshot state, Service service) =>
        (service.FormerRoutes?.Covered ?? []).Any(name => OwnerOf(state, name)?.PendingRoutes.Contains(name) == true);

    /// <summary>Clears the former routes once no cutover is pending. If no other service has taken any of them, for
    /// example because the new owner was removed, they return to this service's spec, provided it is valid.</summary>
    private static ImmutableArray<Change> ClearOrRestoreFormer(ReconcileContext context, Service service)
    {
        var (state, former) = (context.State, service.FormerRoutes!);
        var stillServed = ServedFormerRoutes(state, service).ToList();
        var awaitsOwner = stillServed.Exists(route => RouteIndex.Of(state).OwnerOf(route.Host, route.Path) is not null);
        if (awaitsOwner || ServesPendingThroughBroaderRoute(state, service))
            return []; // a cutover is pending
        var cleared = service with { FormerRoutes = null };
        var restored = cleared with { Spec = EffectiveSpec(state, service) };
        var noneWasTaken = !former.Routes.IsEmpty && stillServed.Count == former.Routes.Length;
        return noneWasTaken && RouteAdmission.Check(state, restored) is null
            ? [.. Revisions.AddNext(state, service, restored, UpdateState.Updating, Revisions.InProgress, context.Now)]
            : [Change.Update(cleared)];
    }

    /// <summary>The labels of all proxy options. If the service has a port in the service mesh, the options that the
    /// mesh shares with the gateway are left out, because the mesh still needs them.</summary>
    internal static ImmutableSortedDictionary<string, string> ProxyLabelsOf(ServiceSpec spec) =>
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
