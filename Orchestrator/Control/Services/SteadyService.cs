using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>Fast path for a service that needs no changes: one pass over its tasks instead of about ten.</summary>
internal static class SteadyService
{
    /// <summary>True if each slot has exactly one live task of the current revision, no task's node is down or drained,
    /// and no task waits for a delay or another task.</summary>
    /// <param name="historyLimit">the number of tasks kept per slot</param>
    public static bool IsSteady(StateSnapshot state, Service service, int historyLimit)
    {
        if (service.Spec.Mode.Kind != ModeKind.Replicated || service.IsHeld
            || service.UpdateStatus is { IsInProgress: true } or { IsPaused: true }
            || OneShotWaits.DescribeAwaited(state, service) is not null) // waits for a run-once task to complete
            return false;
        var tasks = state.TasksOf(service.Id);
        var replicas = state.ReplicasOf(service);
        if ((ulong)tasks.Count < replicas)
            return false;
        var (tasksPerSlot, isFilled, filledSlots) = (new int[replicas], new bool[replicas], 0UL);
        var maxKept = historyLimit < 0 ? int.MaxValue : Math.Max(historyLimit, 1);
        var constraints = ConstraintsOf(state, service);
        foreach (var task in tasks.Values)
        {
            var slot = task.Slot - 1;
            if ((ulong)slot >= replicas || ++tasksPerSlot[slot] > maxKept)
                return false;
            if (task.Desired == TaskState.Shutdown && task.Status.State.IsTerminal())
                continue;
            if (isFilled[slot] || !IsCurrentReplica(service, task) || !FitsItsNode(state, task, constraints))
                return false;
            isFilled[slot] = true;
            filledSlots++;
        }
        return filledSlots == replicas && FormerNetworks.Release(state, service) is null;
    }

    /// <summary>True if this change of a task, such as a step of its start, leaves a steady service steady.</summary>
    public static bool StaysSteady(StateSnapshot state, ServiceTask old, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service || task.Slot != old.Slot
            || !IsCurrentReplica(service, old) || !IsCurrentReplica(service, task))
            return false;
        return task.NodeId == old.NodeId || FitsItsNode(state, task, ConstraintsOf(state, service));
    }

    private static ImmutableArray<Constraint?> ConstraintsOf(StateSnapshot state, Service service) =>
        ParsedConstraints.Of(state.Revision(service.Id, service.TemplateRevision)!.Spec).Hard;

    private static bool IsCurrentReplica(Service service, ServiceTask task) =>
        task is { Desired: TaskState.Running, Eviction: null, PinnedNode: null, Run: 0 } // not pinned, not a job
        && task.Revision == service.TemplateRevision && !task.Status.State.IsTerminal();

    private static bool FitsItsNode(StateSnapshot state, ServiceTask task, ImmutableArray<Constraint?> constraints)
    {
        if (task.NodeId is not { } id)
            return true;
        if (state.Node(id) is not { IsDown: false, Spec.Availability: not Availability.Drain } node)
            return false;
        foreach (var constraint in constraints)
            if (constraint?.Matches(node) == false)
                return false;
        return true;
    }
}
