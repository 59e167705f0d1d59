using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>
/// Holds back a service's prepared tasks until its dependencies are ready. Applies to the first start and to every
/// task of a job. A service that has run before restarts even if a dependency is unavailable.
/// </summary>
internal static class StartGate
{
    /// <returns>what the tasks wait for; null if they may start</returns>
    public static string? ReasonToWait(StateSnapshot state, Service service)
    {
        if (OneShots.AwaitedBy(state, service) is { } running && !HasStarted(state, service))
            return $"waiting for {running}";
        var order = ServiceOptions.DependsOn.Of(service.Spec);
        if (order.IsEmpty)
            return null;
        if (HasStarted(state, service))
            return ReasonToDelayRestart(state, service);
        foreach (var after in order)
        {
            if (state.In(service.Namespace).ResolveService(after.Service) is not { } other)
                return $"waiting for service {after.Service}, which does not exist";
            var isPostHook = after.Condition == StartCondition.Started
                && service.Spec.Labels.ContainsKey(WorkloadLabels.Hook);
            if (!(isPostHook ? HasRolloutBegun(state, other) : HasReached(state, other, after.Condition)))
                return after.Condition == StartCondition.Completed
                    ? $"waiting for {other.Spec.Name} to complete"
                    : $"waiting for {other.Spec.Name} to be {StartOrder.Word(after.Condition)}";
            if (!isPostHook && after.Condition != StartCondition.Completed && IsReplacingTasks(other)
                && (OneShots.Includes(state, service) || IsOneShot(state, service)))
                return $"waiting for the update of {other.Spec.Name} to complete";
        }
        return null;
    }

    /// <summary>After a reboot, a service would use up its restart attempts while its database recovers.</summary>
    private static string? ReasonToDelayRestart(StateSnapshot state, Service service)
    {
        if (service.Spec.Template.Restart?.MaxAttempts is null or 0
            || state.TasksOf(service.Id).Values.Any(task => task.Status.Serves && !NodeFitness.IsLost(state, task)))
            return null;
        foreach (var after in ServiceOptions.DependsOn.Of(service.Spec))
            if (after.Condition != StartCondition.Completed
                && state.In(service.Namespace).ResolveService(after.Service) is { } other
                && !HasReached(state, other, after.Condition) && state.TasksOf(other.Id).Values.Any(IsAboutToServe))
                return $"waiting for {other.Spec.Name} to be {StartOrder.Word(after.Condition)}";
        return null;

        // The service may work without a dependency that is stuck, or that keeps crashing.
        bool IsAboutToServe(ServiceTask task) =>
            task is { Desired: <= TaskState.Complete, Restart: null or { Failures: < Restarts.CrashLoop } }
            && (task.Status.State.IsTerminal()
                ? !Restarts.IsLast(state, task)
                : !NodeFitness.IsLost(state, task)
                    && task.Status is ({ State: TaskState.Starting } or { Error: "" }));
    }

    /// <summary>Also checks the state, because earlier versions did not record when a task started.</summary>
    private static bool HasStarted(StateSnapshot state, Service service) => !service.Spec.Mode.IsJob
        && state.TasksOf(service.Id).Values.Any(
            task => task.RunningSince is not null || task.Status.State == TaskState.Running)
        && !IsOneShot(state, service) && !OneShots.IsMigration(state, service);

    /// <summary>A canary stage may last for days, and replaces no further task meanwhile.</summary>
    private static bool IsReplacingTasks(Service service) =>
        service.UpdateStatus is { IsUnderWay: true } or { HasFailed: true } or { State: UpdateState.RollbackPaused };

    /// <summary>Compose files often describe a job as an ordinary service that is not restarted.</summary>
    private static bool IsOneShot(StateSnapshot state, Service service) =>
        service.Spec.Template.Restart?.Condition is RestartCondition.None or RestartCondition.OnFailure
        && service.UpdateStatus is { IsUnderWay: true }
        && state.TasksOf(service.Id).Values.Any(task => task.Status.State == TaskState.Complete);

    /// <summary>A pod may crash, or wait in an init container, until the hook has run. So both count.</summary>
    private static bool HasRolloutBegun(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        if (service.Spec.Mode.IsPerNode ? !tasks.Any() : state.ReplicasOf(service) == 0)
            return true;
        var upToDate = new UpToDate(state, service);
        return tasks.Any(task => upToDate.Is(task) && task.Status
            is { State: TaskState.Running or TaskState.Complete or TaskState.Failed }
            or { State: TaskState.Starting } and ({ Container.Pid: > 0 } or { Containers.IsEmpty: false }
                or { Restarts: > 0 }));
    }

    public static bool HasReached(StateSnapshot state, Service service, StartCondition condition)
    {
        if (condition == StartCondition.Completed && service.Job is { } job)
            return job.Newest?.Outcome == JobOutcome.Complete;
        // It was ready when it was scaled to zero, and only a request brings it back.
        if (condition != StartCondition.Completed && state.IsIdle(service))
            return true;
        var wanted = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete
            && (condition == StartCondition.Completed || task.Status.State.IsTerminal()
                || !NodeFitness.IsLost(state, task)));
        // A migration must not start against a database that is about to stop.
        if (condition != StartCondition.Completed && service.UpdateStatus is { IsUnderWay: true }
            && !UpdateGate.Holds(state, service))
            wanted = wanted.Where(new UpToDate(state, service).Is);
        return condition switch
        {
            StartCondition.Started => wanted.Any(task =>
                task.Status.State is TaskState.Starting or TaskState.Running or TaskState.Complete),
            StartCondition.Healthy => wanted.Any(task => task.Status.CurrentState == TaskState.Running),
            StartCondition.Completed => wanted.Any() && wanted.All(task => task.Status.State == TaskState.Complete)
                && wanted.All(new UpToDate(state, service).Is),
        };
    }
}
