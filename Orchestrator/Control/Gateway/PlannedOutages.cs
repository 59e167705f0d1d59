using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>
/// Finds the services that an update, drain, move or backup interrupts, so that proxies hold their requests. A service
/// that has crashed may not return soon, so its requests fail at once. Pure.
/// </summary>
internal static class PlannedOutages
{
    public static bool Interrupts(StateSnapshot state, Service service) => state.TasksOf(service.Id).Values.Any(
        task => IsSuspendedOrResumed(task) || (IsStartingSuccessor(task) && IsExpected(state, service, task)));

    /// <summary>Whether a change of a task can change the result of <see cref="Interrupts"/>.</summary>
    public static bool Differ(ServiceTask before, ServiceTask after) =>
        IsSuspendedOrResumed(before) != IsSuspendedOrResumed(after)
        || IsStartingSuccessor(before) != IsStartingSuccessor(after);

    /// <summary>A resumed task can count as ready before it listens again, and no status reports that moment.</summary>
    private static bool IsSuspendedOrResumed(ServiceTask task) =>
        task.Desired <= TaskState.Complete && !task.Status.State.IsTerminal()
        && (task.Suspension is not null
            || (task.Status.Suspension is not null && (task.Status.IsRestarting || task.Status.Serves)));

    /// <summary>A planned successor is due at its creation; a restart is due after its predecessor's end.</summary>
    private static bool IsStartingSuccessor(ServiceTask task) =>
        task is { Desired: <= TaskState.Complete, Status.Restarts: 0 } && task.Restart?.NotBefore == task.Meta.CreatedAt
        && task.Status is not { State: TaskState.Running, Detected.Listening.IsEmpty: false };

    private static bool IsExpected(StateSnapshot state, Service service, ServiceTask successor)
    {
        // A slow program counts as running before it listens. Nodes report listening ports only for domains.
        if (successor.Status.State == TaskState.Running)
            return GatewayOptions.Domains.IsSet(service.Spec);
        if (successor.NodeId is null && state.Task(successor.Restart!.Replaces) is { } predecessor)
            return !NodeFitness.IsLost(state, predecessor);
        return !Restarts.IsLast(state, successor);
    }
}
