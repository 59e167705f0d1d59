using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Gateway;

/// <summary>Finds the services that are interrupted on purpose, so that proxies queue their requests. A crashed service
/// may not recover soon, so its requests fail at once. Pure. A planned outage has one of four causes:
/// 1. A backup, restore or move has suspended a task, which stops its containers for a while.
/// 2. A task is loading a database dump.
/// 3. An update, drain or move has replaced a task, and the replacement is still starting.
/// 4. A new service has taken over requests from another service, and its first task is still starting.</summary>
public static class PlannedOutages
{
    public static bool Interrupts(StateSnapshot state, Service service)
    {
        var hasInterruptedTask = state.TasksOf(service.Id).Values.Any(task => IsSuspendedOrResumed(task)
            || IsLoadingDump(task) || (IsStartingReplacement(task) && MayServeSoon(state, service, task)));
        return hasInterruptedTask || (AwaitsFirstTask(state, service) && TakesRequestsOfOtherService(state, service));
    }

    /// <summary>Whether new TCP connections are queued, like HTTP requests. Only cause 3 applies to them.</summary>
    public static bool QueuesConnections(StateSnapshot state, Service service)
    {
        // The clients of an older service, which lacks this setting, may rely on a refused connection.
        if (!service.Spec.HasAutomaticOrder)
            return false;
        // A queued connection waits until its client times out. So an unschedulable replacement counts only during an
        // update, which has a deadline and may free the old task's resources.
        var isUpdating = service.UpdateStatus is { IsInProgress: true };
        return state.TasksOf(service.Id).Values
            .Where(task => IsStartingReplacement(task) && task.Status.State != TaskState.Running)
            .Any(task => MayServeSoon(state, service, task) && (isUpdating || !IsUnschedulable(task)));
    }

    /// <summary>Whether a change of a task can change the results above.</summary>
    public static bool IsRelevantChange(ServiceTask before, ServiceTask after) =>
        IsSuspendedOrResumed(before) != IsSuspendedOrResumed(after)
        || IsLoadingDump(before) != IsLoadingDump(after) || IsStartingFirst(before) != IsStartingFirst(after)
        || IsStartingReplacement(before) != IsStartingReplacement(after)
        || (IsStartingReplacement(after) && IsUnschedulable(before) != IsUnschedulable(after));

    public static bool IsUnschedulable(ServiceTask? task) => task is { NodeId: null, Status.Error.Length: > 0 };

    /// <summary>Cause 1. Nothing reports when a resumed task listens again, so the cause also lasts while the resumed
    /// task runs. That delays no request: a proxy queues requests only while no task accepts them.</summary>
    private static bool IsSuspendedOrResumed(ServiceTask task)
    {
        if (!task.IsDesiredToRun() || task.Status.State.IsTerminal())
            return false;
        var wasResumed = task.Status.Suspension is not null && (task.Status.IsRestarting || task.Status.IsServing);
        return task.Suspension is not null || wasResumed;
    }

    /// <summary>Cause 2. A task is isolated from traffic until its dump is loaded.</summary>
    private static bool IsLoadingDump(ServiceTask task) =>
        task.IsIsolated && task.IsDesiredToRun() && !task.Status.State.IsTerminal();

    /// <summary>Cause 3. Only the replacement of a crashed task has a restart delay.</summary>
    private static bool IsStartingReplacement(ServiceTask task)
    {
        var replacesWithoutDelay = task.Restart is { } restart && restart.NotBefore == task.Meta.CreatedAt;
        return replacesWithoutDelay && task.IsDesiredToRun() && task.Status.Restarts == 0 && !RunsAndListens(task);
    }

    /// <summary>False if the task has ended permanently, or is unassigned and replaces one on a lost node.</summary>
    private static bool MayServeSoon(StateSnapshot state, Service service, ServiceTask replacement)
    {
        // A running task may not be listening yet. Nodes report listening ports only for a service with a domain.
        if (replacement.Status.State == TaskState.Running)
            return GatewayOptions.Domains.IsSet(service.Spec);
        if (replacement.NodeId is null && state.ReplacedTaskOf(replacement) is { } oldTask)
            return !NodeEviction.IsNodeLost(state, oldTask);
        return !Restarts.IsFinal(state, replacement);
    }

    /// <summary>Cause 4. A new service gets its routes even before the leader has created its tasks.</summary>
    private static bool AwaitsFirstTask(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        var wantsTasks = service.Spec.Mode.IsGlobal || state.ReplicasOf(service) > 0;
        return tasks.Any() ? tasks.Any(IsStartingFirst) : wantsTasks;
    }

    /// <summary>Whether a route such as a.com/api takes requests that another service's a.com has served so far.
    /// Only a deployment delays that until the new service is ready; <c>docker stack deploy</c> does not.</summary>
    private static bool TakesRequestsOfOtherService(StateSnapshot state, Service service) =>
        GatewayOptions.RoutesOf(service.Spec).SelectMany(RouteNames.Matching)
            .Any(name => RouteNames.OwnerOf(state, name) is { } owner && owner.Id != service.Id);

    /// <summary>The first task of a slot, until it runs and listens.</summary>
    private static bool IsStartingFirst(ServiceTask task) => task is { Restart: null, Desired: TaskState.Running }
        && !RunsAndListens(task) && !task.Status.State.IsTerminal() && !IsUnschedulable(task);

    private static bool RunsAndListens(ServiceTask task) =>
        task.Status is { State: TaskState.Running, Detected.Listening.IsEmpty: false };
}
