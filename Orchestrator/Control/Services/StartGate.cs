using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>
/// Keeps a service's tasks from starting until its dependencies are ready, like Compose's depends_on. Applies to the
/// first start and to every task of a job. A service that has run before restarts even if a dependency is unavailable.
/// A one-shot runs to completion, such as a migration. One that an earlier deployment started is awaited first.
/// </summary>
public static class StartGate
{
    /// <returns>what the tasks wait for; null if they may start</returns>
    public static string? ReasonToWait(StateSnapshot state, Service service)
    {
        if (OneShots.AwaitedBy(state, service) is { } running && !HasRunBefore(state, service))
            return $"waiting for {running}";
        var dependencies = ServiceOptions.DependsOn.Of(service.Spec);
        if (dependencies.IsEmpty)
            return null;
        if (HasRunBefore(state, service))
            return ReasonToDelayRestart(state, service);
        foreach (var dependency in dependencies)
        {
            if (state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                return $"waiting for service {dependency.Service}, which does not exist";
            if (ReasonToWaitFor(state, service, other, dependency.Condition) is { } reason)
                return reason;
        }
        return null;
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
        var runsOnce = OneShots.Includes(state, service) || ActsAsJob(state, service);
        return runsOnce ? $"waiting for the update of {other.Spec.Name} to complete" : null;
    }

    /// <summary>After a reboot, a service would use up its restart attempts while its database recovers.</summary>
    private static string? ReasonToDelayRestart(StateSnapshot state, Service service)
    {
        if (service.Spec.Template.Restart?.MaxAttempts is null or 0
            || state.TasksOf(service.Id).Values.Any(task => task.Status.IsServing && !NodeFitness.IsLost(state, task)))
            return null;
        foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
        {
            var condition = dependency.Condition;
            if (condition == StartCondition.Completed
                || state.In(service.Namespace).ResolveService(dependency.Service) is not { } other)
                continue;
            if (!HasReached(state, other, condition) && state.TasksOf(other.Id).Values.Any(IsAboutToServe))
                return $"waiting for {other.Spec.Name} to be {StartOrder.NameOf(condition)}";
        }
        return null;

        // The service may work without a dependency that is stuck, or that keeps crashing.
        bool IsAboutToServe(ServiceTask task)
        {
            if (task is not { Desired: <= TaskState.Complete, Restart: null or { Failures: < Restarts.CrashLoop } })
                return false;
            if (task.Status.State.IsTerminal())
                return !Restarts.IsFinal(state, task);
            return !NodeFitness.IsLost(state, task) && task.Status is ({ State: TaskState.Starting } or { Error: "" });
        }
    }

    /// <summary>False for jobs and migrations. Also checks the state: version 0.1 recorded no start times.</summary>
    private static bool HasRunBefore(StateSnapshot state, Service service) => !service.Spec.Mode.IsJob
        && state.TasksOf(service.Id).Values.Any(
            task => task.RunningSince is not null || task.Status.State == TaskState.Running)
        && !ActsAsJob(state, service) && !OneShots.IsMigration(state, service);

    /// <summary>Excludes a pause after canary tasks, which may last for days and replaces no further task.</summary>
    private static bool HasUnfinishedUpdate(Service service) =>
        service.UpdateStatus is { IsInProgress: true } or { HasFailed: true } or { State: UpdateState.RollbackPaused };

    /// <summary>Compose files often describe a job as an ordinary service that is not restarted.</summary>
    private static bool ActsAsJob(StateSnapshot state, Service service) =>
        service.Spec.Template.Restart?.Condition is RestartCondition.None or RestartCondition.OnFailure
        && service.UpdateStatus is { IsInProgress: true }
        && state.TasksOf(service.Id).Values.Any(task => task.Status.State == TaskState.Complete);

    /// <summary>A pod may crash or stay in an init container until the hook has run, so both count as begun.</summary>
    private static bool HasRolloutBegun(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        if (service.Spec.Mode.IsPerNode ? !tasks.Any() : state.ReplicasOf(service) == 0)
            return true;
        var upToDate = new UpToDate(state, service);
        return tasks.Any(task => upToDate.Includes(task) && HasStartedContainer(task));
    }

    private static bool HasStartedContainer(ServiceTask task) => task.Status.State == TaskState.Starting
        ? task.Status is { Container.Pid: > 0 } or { Containers.IsEmpty: false } or { Restarts: > 0 }
        : task.Status.State is TaskState.Running or TaskState.Complete or TaskState.Failed;

    public static bool HasReached(StateSnapshot state, Service service, StartCondition condition)
    {
        var awaitsCompletion = condition == StartCondition.Completed;
        if (awaitsCompletion && service.Job is { } job)
            return job.Newest?.Outcome == JobOutcome.Complete;
        // An idle service was ready when it was scaled to zero, and only a request starts it again.
        if (!awaitsCompletion && state.IsIdle(service))
            return true;
        // An unfinished task on a lost node is neither started nor healthy, but still prevents completion.
        var active = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete
            && (awaitsCompletion || task.Status.State.IsTerminal() || !NodeFitness.IsLost(state, task)));
        // Only updated tasks count: a migration must not start against a database that is about to stop.
        if (!awaitsCompletion && service.UpdateStatus is { IsInProgress: true }
            && !UpdateGate.IsBlocked(state, service))
            active = active.Where(new UpToDate(state, service).Includes);
        return condition switch
        {
            StartCondition.Started => active.Any(task =>
                task.Status.State is TaskState.Starting or TaskState.Running or TaskState.Complete),
            StartCondition.Healthy => active.Any(task => task.Status.CurrentState == TaskState.Running),
            StartCondition.Completed => active.Any() && active.All(task => task.Status.State == TaskState.Complete)
                && active.All(new UpToDate(state, service).Includes),
        };
    }
}
