using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Gateway;

/// <summary>Ends the moves of HTTP routes between services that <see cref="RouteCutovers"/> has begun. Pure.</summary>
/// <remarks>During a move, the route is "pending" for its new owner, which gets no requests yet. It is "former" for the
/// old service, which still serves it. Once the new owner is ready, its pending routes are cleared, which switches the
/// traffic. A later step then clears the old service's former routes.</remarks>
internal static class CutoverCompletion
{
    /// <summary>The stack's next step: clears the former routes or the pending routes of one service.</summary>
    /// <param name="context">its state is limited to the stack's namespace</param>
    public static Decision Decide(ReconcileContext context, string stack)
    {
        var state = context.State;
        DateTimeOffset? requeueAt = null;
        var inCutover = RouteIndexKeys.ServicesWithPrefix(state, RouteIndexKeys.OnCutovers);
        foreach (var service in inCutover.Where(new StackObjects(state, stack).Owns))
        {
            if (service.FormerRoutes is { } former && !ServesForOtherService(state, service, former)
                && !OldTasksServeReturningRoute(state, service))
                return new(ClearFormer(context, service, former), null);
            if (!IsTakingOverRoutes(state, service, stack))
                continue;
            var rollout = new ServiceRollout(context, service, since: DateTimeOffset.MinValue); // every crash counts
            var status = rollout.Decide();
            if (status.Stage == RolloutStage.Ready && AllTasksListen(rollout))
                return new([Change.Update(service with { PendingRoutes = [] })], null);
            requeueAt = new[] { requeueAt, status.RequeueAt }.Min();
        }
        return new([], requeueAt);
    }

    /// <summary>The rollout status of a service whose tasks are ready, but which still has pending routes.</summary>
    public static RolloutStatus StatusOf(ServiceRollout rollout, DateTimeOffset now)
    {
        var route = rollout.Service.PendingRoutes[0];
        if (AllTasksListen(rollout))
            return new(RolloutStage.Pending, $"taking over {route}");
        var deadline = rollout.UpToDateTasks.Max(task => task.RunningSince ?? task.Meta.CreatedAt)
            + ServiceOptions.UpdateDeadline.Of(rollout.Service.Spec);
        var reason = $"its tasks do not listen on their port, so it has not taken over {route}";
        return deadline > now
            ? new(RolloutStage.Pending, reason, deadline)
            : rollout.AwaitedReport(_ => deadline) ?? new(RolloutStage.Failed, reason);
    }

    /// <summary>Whether the old service still gets the requests of a pending route: through a former route, or through
    /// a broader one, as <c>example.com</c> gets those of a pending <c>example.com/api</c>.</summary>
    private static bool ServesForOtherService(StateSnapshot state, Service service, FormerRoutes former) =>
        former.Routes.Any(route => RouteCutovers.AwaitsNewOwner(state, service, route))
        || RouteCutovers.CoversPendingRoute(state, former);

    /// <summary>They need it until the update ends, because a rollback may restore them.</summary>
    private static bool OldTasksServeReturningRoute(StateSnapshot state, Service service) =>
        MovingRoutes.Returning(service).Any()
        && (service.UpdateStatus is { IsInProgress: true } or { IsPaused: true }
            || state.ActiveTasksOf(service.Id).Any(task => task.Revision != service.TemplateRevision));

    /// <summary>If no other service has taken any of the routes, for example because the new owner was removed, they
    /// return to this service's spec, provided that the spec is then valid.</summary>
    private static ImmutableArray<Change> ClearFormer(ReconcileContext context, Service service, FormerRoutes former)
    {
        var (state, cleared) = (context.State, service with { FormerRoutes = null });
        if (former.Routes.IsEmpty || !former.Routes.All(route => RouteCutovers.IsOrphaned(state, service, route)))
            return [Change.Update(cleared)];
        // The tasks may have changed their port since the routes began to move.
        var spec = RouteLabels.WithOptionsOf(
            new BackendRouting(state, service).SpecOf(service.TemplateRevision),
            RouteCutovers.EffectiveSpec(state, service), [GatewayOptions.Domains, .. RevisionRouting.ProgramOptions]);
        var restored = cleared with { Spec = spec };
        return RouteAdmission.Check(state, restored) is null
            ? [.. Revisions.AddNext(state, service, restored, UpdateState.Updating, Revisions.InProgress, context.Now)]
            : [Change.Update(cleared)];
    }

    /// <summary>After a rollback, the routes stay pending: the earlier version was not meant to serve them.</summary>
    private static bool IsTakingOverRoutes(StateSnapshot state, Service service, string stack) =>
        !service.PendingRoutes.IsEmpty && !Revisions.WasRolledBack(service)
        && !RunsVersionWithoutPendingRoute(state, service, stack);

    /// <summary>Recognizes a rollback by the task template. The update status may no longer show the rollback, because
    /// a later change, such as scaling, overwrites it.</summary>
    private static bool RunsVersionWithoutPendingRoute(StateSnapshot state, Service service, string stack)
    {
        var lastDeployment = new StackRevisions(state, stack).All.LastOrDefault(revision => !revision.IsExternal);
        var deployed = DeployedVersions.SpecIn(lastDeployment, service);
        if (deployed is null || FileVersions.AreSameExceptRotations(deployed, service.Spec))
            return false; // nothing shows that the service has left the deployed template
        return state.RevisionsOf(service.Id).Any(old => FileVersions.AreSameExceptRotations(old.Spec, service.Spec)
            && !RouteNames.Of(old.Spec).Contains(service.PendingRoutes[0]));
    }

    /// <summary>Without a health check, a task counts as running even before it listens on its port.</summary>
    private static bool AllTasksListen(ServiceRollout rollout) => rollout.UpToDateTasks
        .TrueForAll(task => !task.Status.IsServing || task.Status.Detected is { Listening.IsEmpty: false });
}
