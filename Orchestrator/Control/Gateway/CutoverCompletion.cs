using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Ends the moves of HTTP routes between services that <see cref="RouteCutovers"/> has begun. The new owner
/// gets the traffic of its pending routes once it is ready. The old service then drops its former ones. Pure.</summary>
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
            if (service.FormerRoutes is { } former && !HasPendingCutover(state, service, former))
                return new(EndFormer(context, service, former), null);
            if (service.PendingRoutes.IsEmpty)
                continue;
            // A version from before the deployment was not meant to serve the pending routes.
            if (Revisions.WasRolledBack(service) || HasReturnedToOlderVersion(state, service, stack))
                continue;
            var rollout = new ServiceRollout(context, service, DateTimeOffset.MinValue);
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
        return deadline > now ? new(RolloutStage.Pending, reason, deadline) : new(RolloutStage.Failed, reason);
    }

    private static bool HasPendingCutover(StateSnapshot state, Service service, FormerRoutes former) =>
        former.Routes.Any(route => RouteCutovers.AwaitsNewOwner(state, service, route))
        || RouteCutovers.CoversPendingRoute(state, former);

    /// <summary>Clears the former routes. If no other service has taken any of them, for example because the new owner
    /// was removed, they return to this service's spec, provided that the spec is then valid.</summary>
    private static ImmutableArray<Change> EndFormer(ReconcileContext context, Service service, FormerRoutes former)
    {
        var (state, cleared) = (context.State, service with { FormerRoutes = null });
        if (former.Routes.IsEmpty || !former.Routes.All(route => RouteCutovers.IsOrphaned(state, service, route)))
            return [Change.Update(cleared)];
        var restored = cleared with { Spec = RouteCutovers.EffectiveSpec(state, service) };
        return RouteAdmission.Check(state, restored) is null
            ? [.. Revisions.AddNext(state, service, restored, UpdateState.Updating, Revisions.InProgress, context.Now)]
            : [Change.Update(cleared)];
    }

    /// <summary>Detects a rollback after a later change, such as scaling, has overwritten the update status. The tasks
    /// then differ from those of the last deployment, and match a revision that lacked the pending route.</summary>
    private static bool HasReturnedToOlderVersion(StateSnapshot state, Service service, string stack)
    {
        var lastDeployment = new StackRevisions(state, stack).All.LastOrDefault(revision => !revision.IsExternal);
        var deployed = DeployedVersions.SpecIn(lastDeployment, service);
        if (deployed is null || FileVersions.AreSameExceptRotations(deployed, service.Spec))
            return false;
        return state.RevisionsOf(service.Id).Any(old => FileVersions.AreSameExceptRotations(old.Spec, service.Spec)
            && !RouteNames.Of(old.Spec).Contains(service.PendingRoutes[0]));
    }

    /// <summary>Without a health check, a task counts as running even before it listens on its port.</summary>
    private static bool AllTasksListen(ServiceRollout rollout) => rollout.UpToDateTasks
        .TrueForAll(task => !task.Status.IsServing || task.Status.Detected is { Listening.IsEmpty: false });
}
