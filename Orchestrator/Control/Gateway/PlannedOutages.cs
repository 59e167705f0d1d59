using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>
/// Finds the services that an update, drain, move or backup interrupts, so that proxies queue their requests. A crashed
/// service may not return soon, so its requests fail at once. A successor is a task created to replace another; a
/// suspended task has its containers stopped for a backup, restore or move of its volumes. Pure.
/// </summary>
public static class PlannedOutages
{
    public static bool Interrupts(StateSnapshot state, Service service) => state.TasksOf(service.Id).Values.Any(
        task => IsSuspendedOrResumed(task) || (IsStartingSuccessor(task) && MayServeSoon(state, service, task)));

    /// <summary>
    /// Whether TCP connections are queued too. Only the client's timeout ends that wait, so an unschedulable successor
    /// counts only during an update, which has a deadline and may free the predecessor's resources. Services from
    /// before version 0.4 (no automatic update order) are excluded: their clients may rely on a refused connection.
    /// </summary>
    public static bool HoldsConnections(StateSnapshot state, Service service) => service.Spec.HasAutomaticOrder
        && state.TasksOf(service.Id).Values.Any(task => IsStartingSuccessor(task)
            && task.Status.State != TaskState.Running && MayServeSoon(state, service, task)
            && (!IsUnschedulable(task) || service.UpdateStatus is { IsInProgress: true }));

    /// <summary>Whether a change of a task can change the results above.</summary>
    public static bool IsRelevantChange(ServiceTask before, ServiceTask after) =>
        IsSuspendedOrResumed(before) != IsSuspendedOrResumed(after)
        || IsStartingSuccessor(before) != IsStartingSuccessor(after)
        || (IsStartingSuccessor(after) && IsUnschedulable(before) != IsUnschedulable(after));

    private static bool IsUnschedulable(ServiceTask task) => task is { NodeId: null, Status.Error.Length: > 0 };

    /// <summary>A resumed task can count as ready before it listens again, and no status reports that moment.</summary>
    private static bool IsSuspendedOrResumed(ServiceTask task) =>
        task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal()
        && (task.Suspension is not null
            || (task.Status.Suspension is not null && (task.Status.IsRestarting || task.Status.IsServing)));

    /// <summary>A planned successor that does not listen yet. Unlike one after a crash, it has no delay.</summary>
    private static bool IsStartingSuccessor(ServiceTask task)
    {
        var isPlanned = task.Restart?.NotBefore == task.Meta.CreatedAt;
        var isListening = task.Status is { State: TaskState.Running, Detected.Listening.IsEmpty: false };
        return isPlanned && !isListening && task is { Desired: <= TaskState.Complete, Status.Restarts: 0 };
    }

    /// <summary>False if the successor has ended for good, or still has no node after its predecessor's loss.</summary>
    private static bool MayServeSoon(StateSnapshot state, Service service, ServiceTask successor)
    {
        // A slow program counts as running before it listens. Nodes report listening ports only for HTTP ingress.
        if (successor.Status.State == TaskState.Running)
            return GatewayOptions.Domains.IsSet(service.Spec);
        if (successor.NodeId is null && state.Task(successor.Restart!.Replaces) is { } predecessor)
            return !NodeFitness.IsLost(state, predecessor);
        return !Restarts.IsFinal(state, successor);
    }
}
