using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Finds the services that an update, drain, move or backup interrupts, so that proxies queue their requests.
/// A crashed service may not recover soon, so its requests fail at once. Pure.</summary>
public static class PlannedOutages
{
    public static bool Interrupts(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        return tasks.Any(task => IsSuspendedOrResumed(task) || IsLoadingDump(task)
                || (IsStartingReplacement(task) && MayServeSoon(state, service, task)))
            || (AwaitsFirstTask(state, service) && RouteCutovers.ShadowsAnotherService(state, service));
    }

    /// <summary>Whether new TCP connections are queued, like HTTP requests. A queued connection waits until its client
    /// times out. An unschedulable replacement therefore counts only during an update, which has a deadline and may
    /// free the old task's resources. The clients of an older service may rely on a refused connection.</summary>
    public static bool QueuesConnections(StateSnapshot state, Service service) =>
        service.Spec.HasAutomaticOrder // this update setting marks the services created by version 0.4 or later
        && state.TasksOf(service.Id).Values.Any(task => IsStartingReplacement(task)
            && task.Status.State != TaskState.Running && MayServeSoon(state, service, task)
            && (!IsUnschedulable(task) || service.UpdateStatus is { IsInProgress: true }));

    /// <summary>Whether a change of a task can change the results above.</summary>
    public static bool IsRelevantChange(ServiceTask before, ServiceTask after) =>
        IsSuspendedOrResumed(before) != IsSuspendedOrResumed(after)
        || IsLoadingDump(before) != IsLoadingDump(after) || IsStartingFirst(before) != IsStartingFirst(after)
        || IsStartingReplacement(before) != IsStartingReplacement(after)
        || (IsStartingReplacement(after) && IsUnschedulable(before) != IsUnschedulable(after));

    public static bool IsUnschedulable(ServiceTask? task) => task is { NodeId: null, Status.Error.Length: > 0 };

    /// <summary>A backup, restore or move suspends a task by stopping its containers. Nothing reports when a resumed
    /// task listens again, so it counts as interrupted for as long as it keeps serving.</summary>
    private static bool IsSuspendedOrResumed(ServiceTask task) =>
        task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal()
        && (task.Suspension is not null // requested now, whereas the status also keeps a past suspension
            || (task.Status.Suspension is not null && (task.Status.IsRestarting || task.Status.IsServing)));

    private static bool IsLoadingDump(ServiceTask task) => // a task is isolated while it restores a database dump
        task is { IsIsolated: true, Desired: <= TaskState.Complete } && !task.Status.State.IsTerminal();

    /// <summary>A new service gets its routes before the leader has created its tasks.</summary>
    private static bool AwaitsFirstTask(StateSnapshot state, Service service)
    {
        var tasks = state.TasksOf(service.Id).Values;
        var wantsTasks = service.Spec.Mode.IsGlobal || state.ReplicasOf(service) > 0;
        return tasks.Any() ? tasks.Any(IsStartingFirst) : wantsTasks;
    }

    /// <summary>The first task of a slot, until it runs and listens.</summary>
    private static bool IsStartingFirst(ServiceTask task) => task is { Restart: null, Desired: TaskState.Running }
        && !RunsAndListens(task) && !task.Status.State.IsTerminal() && !IsUnschedulable(task);

    private static bool RunsAndListens(ServiceTask task) =>
        task.Status is { State: TaskState.Running, Detected.Listening.IsEmpty: false };

    private static bool IsStartingReplacement(ServiceTask task)
    {
        var isPlanned = task.Restart?.NotBefore == task.Meta.CreatedAt; // only a crash causes a restart delay
        return isPlanned && !RunsAndListens(task) && task is { Desired: <= TaskState.Complete, Status.Restarts: 0 };
    }

    /// <summary>False if the task has ended permanently, or is unassigned and replaces one on a lost node.</summary>
    private static bool MayServeSoon(StateSnapshot state, Service service, ServiceTask replacement)
    {
        // A running task may not be listening yet. Nodes report listening ports only for a service with a domain.
        if (replacement.Status.State == TaskState.Running)
            return GatewayOptions.Domains.IsSet(service.Spec);
        if (replacement.NodeId is null && state.Task(replacement.Restart!.Replaces) is { } oldTask)
            return !NodeEviction.IsNodeLost(state, oldTask);
        return !Restarts.IsFinal(state, replacement);
    }
}
