using Orchestrator.Control.Nodes;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>Keeps a service's tasks from starting until its dependencies are ready, like Compose's depends_on, and
/// until the one-shots of an earlier deployment have ended. Applies to a service's first start, and to every run of a
/// job or migration. Any other start is a restart, which proceeds even if a dependency is unavailable.</summary>
/// <remarks>A migration is a Helm hook, or a service whose completion other services depend on. A one-shot is a
/// migration, or a job without a schedule.</remarks>
public static class StartGate
{
    /// <returns>what the tasks wait for; null if they may start</returns>
    public static string? ReasonToWait(StateSnapshot state, Service service)
    {
        if (OneShots.AwaitedBy(state, service) is { } running && !IsRestart(state, service))
            return $"waiting for {running}";
        if (HasCancelledRetry(state, service))
            return "waiting for the next deployment, because a rollback has ended the retries";
        var dependencies = ServiceOptions.DependsOn.Of(service.Spec);
        if (dependencies.IsEmpty)
            return null;
        if (IsRestart(state, service))
            return ReasonToDelayRestart(state, service);
        if (RunsFallback(state, service))
            dependencies = dependencies.RemoveAll(dependency => dependency.Condition == StartCondition.Completed);
        foreach (var dependency in dependencies)
        {
            if (state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                return $"waiting for service {dependency.Service}, which does not exist";
            if (ReasonToWaitFor(state, service, other, dependency.Condition) is { } reason)
                return reason;
        }
        return null;
    }

    /// <summary>A rollback sets a migration's restart policy to none, but a retry may be prepared already.</summary>
    private static bool HasCancelledRetry(StateSnapshot state, Service service)
    {
        if (service.Spec.Template.Restart?.Condition != RestartCondition.None)
            return false;
        var prepared = state.TasksOf(service.Id).Values.Where(task => task.Desired == TaskState.Ready).ToList();
        return prepared.Count > 0 && OneShots.IsMigration(state, service) && prepared.TrueForAll(task =>
            OneShots.IsPendingRetry(task) && state.SpecOf(task).Template.Restart?.Condition != RestartCondition.None);
    }

    private static string? ReasonToWaitFor(
        StateSnapshot state, Service service, Service other, StartCondition condition)
    {
        // A Helm post-install or post-upgrade hook waits only for the other service's rollout to begin.
        var isPostHook = condition == StartCondition.Started && service.Spec.Labels.ContainsKey(WorkloadLabels.Hook);
        var isMet = isPostHook ? HasRolloutBegun(state, other) : HasReached(state, other, condition);
        if (condition == StartCondition.Completed)
            return isMet ? null : $"waiting for {other.Spec.Name} to complete";
        if (!isMet)
            return $"waiting for {other.Spec.Name} to be {StartOrder.NameOf(condition)}";
        if (isPostHook || !HasUnfinishedUpdate(other))
            return null;
        // A task that runs only once must not run against a partly updated dependency.
        var runsOnce = OneShots.IsOneShot(state, service) || IsComposeJobRerun(state, service);
        return runsOnce ? $"waiting for the update of {other.Spec.Name} to complete" : null;
    }

    /// <summary>Delays a restart while a dependency, such as a database, is starting after a reboot. Otherwise a
    /// service with limited restart attempts would use them up.</summary>
    private static string? ReasonToDelayRestart(StateSnapshot state, Service service)
    {
        if (service.Spec.Template.Restart?.MaxAttempts is null or 0
            || state.TasksOf(service.Id).Values.Any(
                task => task.Status.IsServing && !NodeEviction.IsNodeLost(state, task)))
            return null;
        foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
        {
            var condition = dependency.Condition;
            if (condition == StartCondition.Completed
                || state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                continue;
            if (!HasReached(state, other, condition)
                && state.TasksOf(other.Id).Values.Any(task => IsAboutToServe(state, task)))
                return $"waiting for {other.Spec.Name} to be {StartOrder.NameOf(condition)}";
        }
        return null;
    }

    /// <summary>False for a stuck or crash-looping task: dependents do not wait, as they may work without it.</summary>
    private static bool IsAboutToServe(StateSnapshot state, ServiceTask task)
    {
        if (IsMarkedForShutdown(task) || task.Restart is { Failures: >= Restarts.CrashLoop })
            return false;
        if (task.Status.State.IsTerminal())
            return !Restarts.IsFinal(state, task);
        var isStuck = task.Status is { State: not TaskState.Starting, Error: not "" };
        return !NodeEviction.IsNodeLost(state, task) && !isStuck;
    }

    private static bool IsRestart(StateSnapshot state, Service service) =>
        !service.Spec.Mode.IsJob
        && (state.TasksOf(service.Id).Values.Any(HasRun) || StartsDeployedVersion(state, service))
        && !IsComposeJobRerun(state, service) && !OneShots.IsMigration(state, service);

    /// <summary>While an update waits for a job, new tasks get the previous version. Scaling to 0 may have deleted the
    /// tasks that show that this version has run.</summary>
    private static bool StartsDeployedVersion(StateSnapshot state, Service service) =>
        UpdateGate.AwaitedJobs(state, service).Any() && DeployedVersions.Of(state, service) is { } deployed
        && state.Revision(service.Id, service.UpdateStatus!.From!.Value) is { } previous
        && FileVersions.AreSameRelease(deployed.Spec, previous.Spec);

    /// <summary>Whether all runs of a scheduled job have the version from before a failed migration.</summary>
    private static bool RunsFallback(StateSnapshot state, Service service) =>
        service.Job is { } job && job.Runs.All(run => !run.IsActive || run.Revision < service.TemplateRevision)
        && DeployedVersions.FallbackOfJob(state, service) is not null;

    /// <summary>A running task counts even without a start time, which version 0.1 did not store.</summary>
    private static bool HasRun(ServiceTask task) =>
        task.RunningSince is not null || task.Status.State == TaskState.Running;

    private static bool IsMarkedForShutdown(ServiceTask task) => task.Desired > TaskState.Complete;

    /// <summary>False for an update paused after its canaries: it replaces no tasks, and may wait for days.</summary>
    private static bool HasUnfinishedUpdate(Service service) =>
        service.UpdateStatus is { IsInProgress: true } or { HasFailed: true } or { State: UpdateState.RollbackPaused };

    /// <summary>Compose files often describe a job as an ordinary service that is not restarted. Once it has completed,
    /// an update of that service runs it again.</summary>
    private static bool IsComposeJobRerun(StateSnapshot state, Service service) =>
        service.Spec.Template.Restart?.Condition is RestartCondition.None or RestartCondition.OnFailure
        && service.UpdateStatus is { IsInProgress: true }
        && state.TasksOf(service.Id).Values.Any(task => task.Status.State == TaskState.Complete);

    /// <summary>Readiness is not required: a pod may crash or stay in an init container until the hook runs.</summary>
    private static bool HasRolloutBegun(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        if (service.Spec.Mode.IsGlobal ? !tasks.Any() : state.ReplicasOf(service) == 0)
            return true;
        var upToDate = new UpToDate(state, service);
        return tasks.Any(task => upToDate.Includes(task) && HasStartedContainer(task));
    }

    private static bool HasStartedContainer(ServiceTask task) => task.Status.State == TaskState.Starting
        ? task.Status is { Container.Pid: > 0 } or { Containers.IsEmpty: false } or { Restarts: > 0 }
        : task.Status.State is TaskState.Running or TaskState.Complete or TaskState.Failed;

    public static bool HasReached(StateSnapshot state, Service service, StartCondition condition) => condition switch
    {
        // An idle service was ready when it was scaled to zero, and only a request starts it again.
        StartCondition.Started or StartCondition.Healthy when state.IsIdle(service) => true,
        StartCondition.Started => ReliableTasks(state, service).Any(
            task => task.Status.State is TaskState.Starting or TaskState.Running or TaskState.Complete),
        StartCondition.Healthy => ReliableTasks(state, service).Any(
            task => task.Status.CurrentState == TaskState.Running), // unlike State, excludes a restarting container
        StartCondition.Completed => HasCompleted(state, service),
    };

    /// <summary>Excludes unfinished tasks on lost nodes, and tasks that an update is about to replace.</summary>
    private static IEnumerable<ServiceTask> ReliableTasks(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values.Where(task => !IsMarkedForShutdown(task)
            && (task.Status.State.IsTerminal() || !NodeEviction.IsNodeLost(state, task)));
        // A migration must not start against a database that is about to stop. A blocked update stops no tasks.
        var isReplacingTasks = service.UpdateStatus is { IsInProgress: true } && !UpdateGate.IsBlocked(state, service);
        return isReplacingTasks ? tasks.Where(new UpToDate(state, service).Includes) : tasks;
    }

    /// <summary>An unfinished task prevents completion even if its node is lost.</summary>
    private static bool HasCompleted(StateSnapshot state, Service service)
    {
        if (service.Job is { } job)
            return job.Newest?.Outcome == JobOutcome.Complete;
        var tasks = state.TasksOf(service.Id).Values.Where(task => !IsMarkedForShutdown(task));
        return tasks.Any() && tasks.All(task => task.Status.State == TaskState.Complete)
            && tasks.All(new UpToDate(state, service).Includes);
    }
}
