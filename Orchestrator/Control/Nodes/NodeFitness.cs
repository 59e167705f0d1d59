using Orchestrator.Control.Pods;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Nodes;

/// <summary>
/// Decides whether a task must leave a node that is down or drained. A budget is like a PodDisruptionBudget. Tasks of
/// global services and global jobs are pinned to their node, like DaemonSet pods. A sharer is a task that uses the
/// network or volumes of another task, its owner.
/// </summary>
public static class NodeFitness
{
    /// <summary>The node is removed or down, so the task's status is not being reported.</summary>
    public static bool IsLost(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is not { IsDown: false };

    /// <summary>The task must never run twice, but its unreachable node may not have stopped (fenced) it.</summary>
    public static bool MayStillRun(StateSnapshot state, ServiceTask task)
    {
        if (PodIdentity.AwaitsNode(state, task))
            return true;
        var isUnfenced =
            task.NodeId is { } id && state.Node(id) is { Status: { State: NodeState.Down, IsFenced: false } };
        return isUnfenced && task.Status.State.HoldsResources() && ServiceOptions.Exclusive.Of(state.SpecOf(task));
    }

    /// <summary>Its node is lost, or its drain deadline has passed. A pinned task waits for a lost node.</summary>
    internal static bool MustLeave(TaskPlan plan, ServiceTask task)
    {
        if (MayStillRun(plan.State, task))
            return false;
        if (task.PinnedNode is null && IsDueForRescheduling(plan, task))
            return true;
        return IsDrained(plan.State, task) && !MayLeaveGracefully(plan, task) && !WaitsForBudget(plan, task);
    }

    /// <summary>
    /// The task on a drained node keeps running for its budget. It would be missing for as long as the drain lasts, so
    /// only a deadline that the user has set overrides the budget.
    /// </summary>
    internal static bool WaitsForBudget(TaskPlan plan, ServiceTask task)
    {
        var state = plan.State;
        var isRunningServiceTask = task is { Run: 0, Status.State: TaskState.Running }; // jobs never wait
        if (!isRunningServiceTask || !IsDrained(state, task))
            return false;
        var deadline = DrainEvictionOf(task)?.At + Draining.ExplicitDeadlineOf(state.Node(task.NodeId!.Value)!);
        if (deadline is not null && plan.IsDue(deadline.Value))
            return false;
        if (HasProtectedOwner(state, task))
            return true;
        // A down node would stop the task when it returns, regardless of the other replicas' state by then.
        return IsProtectedFromDrain(state, task) && (IsLost(state, task) || !plan.TryAdmitStop(task, StopCause.Drain));
    }

    /// <summary>Whether a drain must not simply stop the task: it or a sharer has a budget or database peers, and one
    /// of them has data that keeps it on the node. A restore in progress also protects it.</summary>
    public static bool IsProtectedFromDrain(StateSnapshot state, ServiceTask task)
    {
        if (VolumeHolds.RestoredBy(state, task) is not null)
            return true; // it or a sharer is restoring a database dump
        ServiceTask[] group = [.. AvailabilityGate.WithSharers(state, [task])];
        var mustStayAvailable =
            group.Any(member => AvailabilityGate.HasBudget(state, member) || HasDatabasePeers(member));
        return mustStayAvailable && group.Any(member => VolumeFailover.IsPinnedByData(state, member));

        bool HasDatabasePeers(ServiceTask member) =>
            state.Service(member.ServiceId) is { } service && !DatabasePeers.OthersOf(state, service).IsEmpty;
    }

    /// <summary>A sharer stops together with a protected owner, unless that owner <see cref="LeavesLast"/>.</summary>
    private static bool HasProtectedOwner(StateSnapshot state, ServiceTask task) =>
        AvailabilityGate.WithOwners(state, task).Skip(1) // the first is the task itself
            .Where(owner => IsGlobal(task) || !IsGlobal(owner)) // a global owner leaves after the other tasks
            .Any(owner => !ReservationTable.IsLeaving(owner) && IsProtectedFromDrain(state, owner));

    /// <summary>The node is removed, or has been down for longer than the rescheduling delay.</summary>
    private static bool IsDueForRescheduling(TaskPlan plan, ServiceTask task)
    {
        if (!IsLost(plan.State, task))
            return false;
        if (plan.State.Node(task.NodeId!.Value) is not { } node
            || plan.State.Service(task.ServiceId) is not { } service)
            return true;
        return Rescheduling.Of(service.Spec, plan.State.Cluster?.Spec) is { } wait
            && plan.IsDue(node.Status.Since + wait);
    }

    /// <summary>The eviction that starts a drain's deadline. One from rebalancing may be old, and is ignored.</summary>
    public static Eviction? DrainEvictionOf(ServiceTask task) =>
        task.Eviction is { IsRebalancing: true } ? null : task.Eviction;

    /// <summary>False for a task that stays until the drain has moved its volumes.</summary>
    public static bool IsDrained(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is { Spec.Availability: Availability.Drain } node
        && !VolumeDrains.KeepsTask(state, node, task);

    /// <summary>The task keeps running until the drain deadline, which starts when the node controller marks it for
    /// eviction. With a state format before <see cref="Formats.Lifecycle"/>, it stops immediately.</summary>
    private static bool MayLeaveGracefully(TaskPlan plan, ServiceTask task)
    {
        if (LeavesLast(plan.State, task))
            return true;
        if (plan.State.Format < Formats.Lifecycle || task.PinnedNode is not null
            || task.Status.State != TaskState.Running)
            return false;
        if (DrainEvictionOf(task) is not { } eviction)
            return true; // not marked yet
        var deadline = eviction.At + Draining.DeadlineOf(plan.State.Node(task.NodeId!.Value)!);
        return eviction.IsGraceful && !plan.IsDue(deadline);
    }

    /// <summary>A global task stays on a drained node until the other tasks, which may need it, have ended.</summary>
    public static bool LeavesLast(StateSnapshot state, ServiceTask task) =>
        IsGlobal(task) && task.Status.State == TaskState.Running && IsDrained(state, task) && !IsLost(state, task)
        && state.TasksOn(task.NodeId!.Value).Values
            .Any(other => !IsGlobal(other) && other.Status.State.HoldsResources());

    private static bool IsGlobal(ServiceTask task) => task is { PinnedNode: not null, Run: 0 };

    /// <summary>The task is pinned to a node that accepts no new tasks: paused, full, unreachable or removed.</summary>
    public static bool IsNodeBlocked(StateSnapshot state, ServiceTask task) =>
        task.PinnedNode is { } only && !(state.Node(only) is { } node && node.IsSchedulable);
}
