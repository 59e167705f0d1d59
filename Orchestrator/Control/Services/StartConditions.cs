using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Whether a service has reached the state that another one waits for, as in Compose's depends_on.</summary>
public static class StartConditions
{
    public static bool HasReached(StateSnapshot state, Service service, StartCondition condition) => condition switch
    {
        StartCondition.Started or StartCondition.Healthy or StartCondition.Completed when service.IsHeld =>
            !state.TasksOf(service.Id).Values.Any(task => OneShots.IsInProgress(state, task)),
        // An idle service was ready when it was scaled to zero, and only a request starts it again.
        StartCondition.Started or StartCondition.Healthy when state.IsIdle(service) => true,
        StartCondition.Started or StartCondition.Healthy =>
            ReliableTasks(state, service).Any(task => Meets(state, task, condition)),
        StartCondition.Completed => HasCompleted(state, service),
    };

    /// <summary>An optional dependency is not awaited once a task has crashed, is unhealthy or has ended for good.
    /// </summary>
    public static bool HasFailed(StateSnapshot state, Service service)
    {
        var upToDate = new UpToDate(state, service);
        return JobDependencies.HasFailed(state, service) || state.ActiveTasksOf(service.Id).Any(task =>
            upToDate.Includes(task) && (task.Restart is { Failures: > 0 } || Restarts.IsFinal(state, task)
                || FailureCauses.IsKeptUnhealthy(state, task)));
    }

    /// <summary>Whether the service's update has yet to produce a task that meets the condition.</summary>
    internal static bool AwaitsNewTask(StateSnapshot state, Service service, StartCondition condition) =>
        JobDependencies.IsUpdatingTemplate(service)
        && !state.ActiveTasksOf(service.Id).Where(new UpToDate(state, service).Includes)
            .Any(task => Meets(state, task, condition));

    private static bool Meets(StateSnapshot state, ServiceTask task, StartCondition condition) => condition switch
    {
        StartCondition.Started => task.Status.State is TaskState.Starting or TaskState.Running or TaskState.Complete,
        // Unlike State, CurrentState excludes a restarting container.
        StartCondition.Healthy => task.Status.CurrentState == TaskState.Running
            ? !FailureCauses.IsKeptUnhealthy(state, task)
            : state.Service(task.ServiceId) is { } service && SetupSteps.HasFinished(service, task),
        StartCondition.Completed => task.Status.State == TaskState.Complete,
    };

    /// <summary>What a Helm post-install or post-upgrade hook waits for. Readiness is not required, because a pod may
    /// crash or stay in an init container until the hook runs.</summary>
    internal static bool HasRolloutBegun(StateSnapshot state, Service service)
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

    /// <summary>Excludes unfinished tasks on lost nodes, and tasks that an update is about to replace.</summary>
    private static IEnumerable<ServiceTask> ReliableTasks(StateSnapshot state, Service service)
    {
        var tasks = state.ActiveTasksOf(service.Id)
            .Where(task => task.Status.State.IsTerminal() || !NodeEviction.IsNodeLost(state, task));
        // A migration must not start against a database that is about to stop. A blocked update stops no tasks.
        var isReplacingTasks = service.UpdateStatus is { IsInProgress: true } && !UpdateGate.IsBlocked(state, service);
        return isReplacingTasks ? tasks.Where(new UpToDate(state, service).Includes) : tasks;
    }

    /// <summary>An unfinished task prevents completion even if its node is lost.</summary>
    private static bool HasCompleted(StateSnapshot state, Service service)
    {
        if (service.Job is { } job)
            return job.Newest?.Outcome == JobOutcome.Complete;
        var tasks = state.ActiveTasksOf(service.Id);
        return tasks.Any() && tasks.All(task => task.Status.State == TaskState.Complete)
            && tasks.All(new UpToDate(state, service).Includes);
    }
}
