using Orchestrator.Control.Pods;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Nodes;

/// <summary>Decides whether a task must leave a node that is down or drained.</summary>
/// <remarks>The tasks of global services and global jobs are pinned to their node, like DaemonSet pods. A task depends
/// on another task if it shares that task's network or volumes, as with <c>network_mode: service:NAME</c>.</remarks>
public static class NodeEviction
{
    /// <summary>The node is removed or down, so the task's status is not being reported.</summary>
    public static bool IsNodeLost(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is not { IsDown: false };

    /// <summary>Whether a task that must never run twice may still run, because its down node is not fenced.</summary>
    public static bool MayStillRun(StateSnapshot state, ServiceTask task)
    {
        if (PodIdentity.AwaitsNode(state, task))
            return true;
        var isUnfenced =
            task.NodeId is { } id && state.Node(id) is { Status: { State: NodeState.Down, IsFenced: false } };
        return isUnfenced && task.Status.State.HoldsResources() && ServiceOptions.Exclusive.Of(state.SpecOf(task));
    }

    /// <summary>True if the node is lost or its drain deadline has passed. Pinned tasks stay on lost nodes.</summary>
    internal static bool MustLeave(TaskPlan plan, ServiceTask task)
    {
        if (MayStillRun(plan.State, task))
            return false;
        if (task.PinnedNode is null && IsDueForRescheduling(plan, task))
            return true;
        return IsDrained(plan.State, task) && !MayLeaveGracefully(plan, task) && !WaitsForBudget(plan, task);
    }

    /// <summary>Whether a disruption budget keeps the task running on a drained node. The task cannot move, so its
    /// replica would be unavailable for the whole drain. Therefore only a drain deadline that the user has set
    /// overrides the budget.</summary>
    internal static bool WaitsForBudget(TaskPlan plan, ServiceTask task)
    {
        var state = plan.State;
        var isRunningServiceTask = task is { Run: 0, Status.State: TaskState.Running }; // jobs never wait
        if (!isRunningServiceTask || !IsDrained(state, task))
            return false;
        var deadline = DrainEvictionOf(task)?.At + Draining.ExplicitDeadlineOf(state.Node(task.NodeId!.Value)!);
        if (deadline is not null && plan.IsDue(deadline.Value))
            return false;
        if (HasProtectedDependency(state, task))
            return true;
        // A down node would apply the stop when it reconnects, even if other replicas are unavailable by then.
        return IsProtectedFromDrain(state, task)
            && (IsNodeLost(state, task) || !plan.TryAdmitStop(task, StopCause.Drain));
    }

    /// <summary>Whether a drain must get the approval of the <see cref="DisruptionCheck"/> to stop the task. This is
    /// the case during a restore of its data. It is also the case if the task or its dependents have both local data
    /// that pins them to the node, and a disruption budget or other replicas of the same database.</summary>
    public static bool IsProtectedFromDrain(StateSnapshot state, ServiceTask task)
    {
        if (VolumeLocks.DumpTargetOf(state, task) is not null)
            return true; // the task or a dependent task is restoring a database dump
        ServiceTask[] group = [.. DisruptionCheck.WithDependents(state, [task])];
        var mustStayAvailable =
            group.Any(member => DisruptionCheck.HasBudget(state, member) || HasDatabasePeers(member));
        return mustStayAvailable && group.Any(member => VolumeFailover.IsPinnedByData(state, member));

        bool HasDatabasePeers(ServiceTask member) =>
            state.Service(member.ServiceId) is { } service && !DatabasePeers.OthersOf(state, service).IsEmpty;
    }

    /// <summary>Whether the task depends on a task that is protected from the drain. The two stop together.</summary>
    private static bool HasProtectedDependency(StateSnapshot state, ServiceTask task) =>
        DisruptionCheck.WithDependencies(state, task).Skip(1) // the first is the task itself
            .Where(dependency => IsGlobal(task) || !IsGlobal(dependency)) // global tasks stop later: see LeavesLast
            .Any(dependency => !ReservationTable.IsStopping(dependency) && IsProtectedFromDrain(state, dependency));

    /// <summary>The node is removed, or has been down for longer than the rescheduling delay.</summary>
    private static bool IsDueForRescheduling(TaskPlan plan, ServiceTask task)
    {
        if (!IsNodeLost(plan.State, task))
            return false;
        if (plan.State.Node(task.NodeId!.Value) is not { } node
            || plan.State.Service(task.ServiceId) is not { } service)
            return true;
        return Rescheduling.Of(service.Spec, plan.State.Cluster?.Spec) is { } wait
            && plan.IsDue(node.Status.Since + wait);
    }

    /// <summary>The eviction that starts the drain timer. Rebalancing evictions may be old, and are ignored.</summary>
    public static Eviction? DrainEvictionOf(ServiceTask task) =>
        task.Eviction is { IsRebalancing: true } ? null : task.Eviction;

    /// <summary>The task's node is being drained. False while the task waits for its volumes to be moved.</summary>
    public static bool IsDrained(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is { Spec.Availability: Availability.Drain } node
        && !VolumeDrains.KeepsTask(state, node, task);

    /// <summary>Whether the task may keep running until the drain deadline, which counts from its eviction. Clusters
    /// whose state format is older than <see cref="Formats.Lifecycle"/> have no such grace period.</summary>
    private static bool MayLeaveGracefully(TaskPlan plan, ServiceTask task)
    {
        if (LeavesLast(plan.State, task))
            return true;
        if (plan.State.Format < Formats.Lifecycle || task.PinnedNode is not null
            || task.Status.State != TaskState.Running)
            return false;
        if (DrainEvictionOf(task) is not { } eviction)
            return true; // the node controller has not evicted the task yet
        var deadline = eviction.At + Draining.DeadlineOf(plan.State.Node(task.NodeId!.Value)!);
        return eviction.IsGraceful && !plan.IsDue(deadline);
    }

    /// <summary>A global task stays on a drained node until the other tasks, which may need it, have ended.</summary>
    public static bool LeavesLast(StateSnapshot state, ServiceTask task) =>
        IsGlobal(task) && task.Status.State == TaskState.Running && IsDrained(state, task) && !IsNodeLost(state, task)
        && state.TasksOn(task.NodeId!.Value).Values
            .Any(other => !IsGlobal(other) && other.Status.State.HoldsResources());

    private static bool IsGlobal(ServiceTask task) => task is { PinnedNode: not null, Run: 0 };

    /// <summary>The task is pinned to a node that accepts no new tasks: paused, full, unreachable or removed.</summary>
    public static bool IsNodeBlocked(StateSnapshot state, ServiceTask task) =>
        task.PinnedNode is { } id && !(state.Node(id) is { } node && node.IsSchedulable);
}
