using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Blocks a service's update while one of these conditions holds. Nothing is stored. Pure.
/// 1. A job in the service's <c>depends_on</c> has not completed its new run.
/// 2. A job or migration that an earlier deployment started (a one-shot) still runs. This also blocks a rollback.
/// 3. The service is about to be pruned.
/// 4. The update of an ordered dependency has no task yet that meets the condition.</summary>
public static class UpdateGate
{
    public static bool IsBlocked(StateSnapshot state, Service service) =>
        JobDependencies.AwaitedBy(state, service).Any() || AwaitsOneShot(state, service) || AwaitsPruning(service)
        || UpdatingDependencyOf(state, service) is not null;

    /// <summary>The update status for clients, with what the update waits for. If an awaited job has failed, the update
    /// is shown as paused, so that clients stop waiting.</summary>
    public static UpdateStatus? StatusOf(StateSnapshot state, Service service)
    {
        if (service.UpdateStatus is not { IsInProgress: true } status)
            return service.UpdateStatus;
        if (OneShotWaits.DescribeAwaited(state, service) is { } oneShot)
            return status.WithMessage($"update waits for {oneShot}", UpdateReason.Held);
        var jobs = JobDependencies.AwaitedBy(state, service).ToList();
        var failedJob = jobs.Find(job => JobDependencies.OutcomeFor(state, job, service) != JobOutcome.Active);
        if (failedJob is { Spec.Name: var name })
            return Paused(
                status, $"update paused due to failure of {name}; it continues when a new run of {name} completes");
        if (jobs.Count > 0)
            return status.WithMessage($"update waits for {jobs[0].Spec.Name} to complete", UpdateReason.Held);
        if (UpdatingDependencyOf(state, service) is { } dependency)
            return status.WithMessage($"update waits for the update of {dependency.Spec.Name}", UpdateReason.Held);
        if (new BlockedStops(state).ReasonUpdateIsBlocked(service) is not { } reason)
            return status;
        var wait = $"waits for a task that cannot stop yet: {reason}";
        return status.State == UpdateState.Updating
            ? status.WithMessage($"update {wait}", UpdateReason.Held)
            : status.WithMessage($"{status.Message}; rollback {wait}");
    }

    /// <summary>Pauses the updates that wait for a job that is being removed, which would otherwise continue.</summary>
    public static IEnumerable<Change> PauseDependentsOf(StateSnapshot state, Service job, DateTimeOffset now) =>
        from service in JobDependencies.UpdatesAwaiting(state, job)
        let paused = Paused(service.UpdateStatus!, $"update paused, because {job.Spec.Name} was removed unfinished")
        select Revisions.SetStatus(service, paused, now);

    private static UpdateStatus Paused(UpdateStatus status, string message) =>
        status.WithMessage(message) with { State = UpdateState.Paused, HasFailed = true, Canary = 0 };

    /// <summary>A deployment has removed the service from its stack. The service keeps its old tasks, which serve its
    /// HTTP routes until another service takes them over.</summary>
    private static bool AwaitsPruning(Service service) =>
        service is { FormerRoutes.IsPruned: true, UpdateStatus.State: UpdateState.Updating };

    private static Service? UpdatingDependencyOf(StateSnapshot state, Service service)
    {
        if (!JobDependencies.IsUpdatingTemplate(service))
            return null;
        return (
            from dependency in ServiceOptions.DependsOn.Of(service.Spec)
            where dependency.IsOrdered
            let other = state.In(service.Namespace).ResolveService(dependency.Service)
            where other is not null && StartConditions.AwaitsNewTask(state, other, dependency.Condition)
                && !(dependency.IsOptional && StartConditions.HasFailed(state, other))
            select other).FirstOrDefault();
    }

    private static bool AwaitsOneShot(StateSnapshot state, Service service) =>
        service.UpdateStatus is { IsInProgress: true } && OneShotWaits.DescribeAwaited(state, service) is not null;
}
