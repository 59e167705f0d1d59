using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation;

/// <summary>
/// A running task may be stopped only if another task takes its slot or has completed its work, the slot is no longer
/// desired, or a reason is recorded on the task.
/// </summary>
internal static class UnexplainedStops
{
    /// <summary>Tasks that were running in the earlier state and are now being stopped without a reason.</summary>
    public static IEnumerable<ServiceTask> Between(StateSnapshot before, StateSnapshot now) => now.Tasks.Values.Where(task =>
        task.Desired > TaskState.Complete && before.Tasks.TryGetValue(task.Key, out var old) && Is(before, old, now, task));

    /// <param name="old">The task in the earlier state.</param>
    public static bool Is(StateSnapshot before, ServiceTask old, StateSnapshot now, ServiceTask task) =>
        task is { Desired: > TaskState.Complete, Eviction: null, Status.State: TaskState.Running or TaskState.Shutdown }
        && old is { Desired: <= TaskState.Complete, Status.State: TaskState.Running }
        && !NodeEviction.IsBeingDrained(now, task) && !NodeEviction.IsNodeLost(now, task)
        && now.Service(task.ServiceId) is { } service && new UpToDate(now, service).Includes(task)
        && !IsOneTooMany(before, service)
        && !now.TasksOf(service.Id).Values.Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey
            && (other.Desired <= TaskState.Complete || (task.Run > 0 && other.Status.State == TaskState.Complete)));

    private static bool IsOneTooMany(StateSnapshot before, Service service) => service.Spec.Mode.Kind == ModeKind.Replicated
        && before.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete).Select(task => task.SlotKey)
            .Distinct().Count() > (int)before.ReplicasOf(service);
}
