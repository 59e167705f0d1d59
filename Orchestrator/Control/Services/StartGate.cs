using Orchestrator.Control.Stacks;
using Orchestrator.Control.StoredData;

namespace Orchestrator.Control.Services;

/// <summary>Keeps a service's tasks from starting until its dependencies are ready, like Compose's depends_on. Pure.
/// - A first start waits for the condition of each dependency, and for the one-shots of an earlier deployment to end.
/// - Every run of a job or a migration is a first start. It also waits for its dependencies' updates to end.
/// - Any other start is a restart, which normally waits for nothing (<see cref="RestartGate"/>).</summary>
public static class StartGate
{
    /// <returns>what the tasks wait for; null if they may start</returns>
    public static string? ReasonToWait(StateSnapshot state, Service service)
    {
        if (OneShotWaits.DescribeAwaited(state, service) is { } oneShot && !RestartGate.IsRestart(state, service))
            return $"waiting for {oneShot}";
        if (UnheldOneShots.HasCancelledRetry(state, service))
            return "waiting for the next deployment, because a rollback has ended the retries";
        var dependencies = ServiceOptions.DependsOn.Of(service.Spec);
        if (dependencies.IsEmpty)
            return null;
        if (RestartGate.IsRestart(state, service))
            return RestartGate.ReasonToWait(state, service);
        if (RunsVersionBeforeFailedMigration(state, service)) // that version does not need the migration
            dependencies = dependencies.RemoveAll(dependency => dependency.Condition == StartCondition.Completed);
        foreach (var dependency in dependencies)
        {
            var other = state.In(service.Namespace).ResolveService(dependency.Service);
            if (dependency.IsOptional && (other is null || StartConditions.HasFailed(state, other)))
                continue;
            if (other is null)
                return $"waiting for service {dependency.Service}, which does not exist";
            if (ReasonToWaitFor(state, service, other, dependency.Condition) is { } reason)
                return reason;
        }
        return null;
    }

    /// <returns>the name of a service that the tasks wait for, and that does not exist; otherwise null</returns>
    public static string? MissingDependency(StateSnapshot state, Service service)
    {
        var missing = ServiceOptions.DependsOn.Of(service.Spec).Where(dependency => !dependency.IsOptional)
            .Select(dependency => dependency.Service)
            .FirstOrDefault(name => state.In(service.Namespace).ResolveService(name) is null);
        return missing is null || RestartGate.IsRestart(state, service) ? null : missing;
    }

    private static string? ReasonToWaitFor(
        StateSnapshot state, Service service, Service other, StartCondition condition)
    {
        // A Helm post-install or post-upgrade hook has the hook label and the condition Started. It waits only until
        // the dependency's rollout has begun, because the dependency may need the hook to become ready.
        var isPostHook = condition == StartCondition.Started && service.Spec.Labels.ContainsKey(WorkloadLabels.Hook);
        var isMet = isPostHook
            ? StartConditions.HasRolloutBegun(state, other)
            : StartConditions.HasReached(state, other, condition);
        if (condition == StartCondition.Completed)
            return isMet ? null : $"waiting for {other.Spec.Name} to complete";
        if (!isMet)
            return $"waiting for {other.Spec.Name} to be {StartOrder.NameOf(condition)}";
        if (isPostHook || !HasUnfinishedUpdate(other))
            return null;
        // A task that runs only once must not run against a partly updated dependency.
        var runsOnce = OneShots.RunsOnce(state, service) || OneShots.IsComposeJobRerun(state, service);
        return runsOnce ? $"waiting for the update of {other.Spec.Name} to complete" : null;
    }

    /// <summary>After a failed migration, <c>JobRuns</c> starts a scheduled job with its last successfully deployed
    /// version (<c>FallbackOfJob</c>). True if the job has such a version, and no active run has the new one.</summary>
    private static bool RunsVersionBeforeFailedMigration(StateSnapshot state, Service service) =>
        service.Job is { } job && job.Runs.All(run => !run.IsActive || run.Revision < service.TemplateRevision)
        && DeployedVersions.FallbackOfJob(state, service) is not null;

    /// <summary>The update is in progress or has failed, or its rollback is paused. An update that is paused after its
    /// canaries does not count: it replaces no tasks, and may wait for days.</summary>
    private static bool HasUnfinishedUpdate(Service service) =>
        service.UpdateStatus is { IsInProgress: true } or { HasFailed: true } or { State: UpdateState.RollbackPaused };
}
