using Orchestrator.Control.Pods;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Nodes;

/// <summary>Decides whether a task must leave a node that is down or drained.</summary>
/// <remarks>The tasks of global services and global jobs have a <c>PinnedNode</c>, like DaemonSet pods. A sidecar
/// shares the network or volumes of another task, its owner, and stops with it. <c>WithDependents</c> adds a task's
/// sidecars, and <c>WithDependencies</c> adds its owners. A client only calls another service, which it names in
/// <c>depends_on</c> or as its forward auth server. Five rules delay a drain:
/// 1. A global service's task leaves last.
/// 2. A task that can move keeps running while its replacement starts.
/// 3. A protected task, which cannot move but must stay available, waits for its disruption budget. So do its sidecars.
/// 4. A task that cannot move waits until its clients on the node have stopped.
/// 5. A job that may not be restarted runs to its end, and so do the tasks that it needs (<see cref="DrainedJobs"/>).
/// </remarks>
public static class NodeEviction
{
    internal static bool MustLeave(TaskPlan plan, ServiceTask task)
    {
        if (MayStillRun(plan.State, task)) // its replacement would be a second instance
            return false;
        if (task.PinnedNode is null && IsNodeLost(plan.State, task) && IsDueForRescheduling(plan, task))
            return true;
        if (!IsBeingDrained(plan.State, task))
            return false;
        var isDelayed = LeavesLast(plan.State, task) || IsInGracePeriod(plan, task) || DrainedJobs.Keep(plan, task)
            || WaitsForBudget(plan, task) || AwaitsClients(plan, task);
        return !isDelayed;
    }

    /// <summary>The node is removed or down, so the task's status is not being reported.</summary>
    public static bool IsNodeLost(StateSnapshot state, ServiceTask task) =>
        task.NodeId is { } id && state.Node(id) is not { IsDown: false };

    /// <summary>Whether a task that must never run twice may still run, because its down node is not fenced.</summary>
    public static bool MayStillRun(StateSnapshot state, ServiceTask task)
    {
        if (AwaitsNode(state, task))
            return true;
        var isUnfenced = state.Node(task.NodeId) is { Status: { State: NodeState.Down, IsFenced: false } };
        return isUnfenced && task.Status.State.HoldsResources() && ServiceOptions.Exclusive.Of(state.SpecOf(task));
    }

    /// <summary>The task may still run until its down node returns or is removed, because no fence stops it.</summary>
    public static bool AwaitsNode(StateSnapshot state, ServiceTask task) =>
        PodIdentity.AwaitsNode(state, task) || SharedDatabases.AwaitsNode(state, task);

    /// <summary>The lost node is removed, or has been down for longer than the rescheduling delay.</summary>
    private static bool IsDueForRescheduling(TaskPlan plan, ServiceTask task)
    {
        if (plan.State.Node(task.NodeId!.Value) is not { } node
            || plan.State.Service(task.ServiceId) is not { } service)
            return true;
        return Rescheduling.Of(service.Spec, plan.State.Cluster?.Spec) is { } delay
            && plan.IsDue(node.Status.Since + delay);
    }

    /// <summary>The task's node is being drained. False while the task waits for its volumes to be moved.</summary>
    public static bool IsBeingDrained(StateSnapshot state, ServiceTask task) =>
        state.Node(task.NodeId) is { Spec.Availability: Availability.Drain } node
        && !VolumeDrains.KeepsTask(state, node, task);

    /// <summary>Rule 1: a global service's task stays until the other tasks, which may need it, have ended.</summary>
    public static bool LeavesLast(StateSnapshot state, ServiceTask task) =>
        IsOfGlobalService(task) && task.Status.State == TaskState.Running
        && IsBeingDrained(state, task) && !IsNodeLost(state, task)
        && state.TasksOn(task.NodeId!.Value).Values
            .Any(other => !IsOfGlobalService(other) && other.Status.State.HoldsResources());

    /// <summary>Rule 2: a running task that can move may stay until the drain deadline, which counts from its eviction.
    /// </summary>
    private static bool IsInGracePeriod(TaskPlan plan, ServiceTask task)
    {
        if (task.PinnedNode is not null || task.Status.State != TaskState.Running)
            return false;
        if (DrainEvictionOf(task) is not { } eviction)
            return true; // the node controller has not evicted the task yet
        var deadline = eviction.At + Draining.DeadlineOf(plan.State.Node(task.NodeId!.Value)!);
        return eviction.IsGraceful && !plan.IsDue(deadline);
    }

    /// <summary>Rule 3: a protected task would be down for the whole drain. So it stays until its disruption budget
    /// allows the stop, or a user-set deadline passes. If the budget allows the stop, this method also records the task
    /// as down for the plan's later checks.</summary>
    internal static bool WaitsForBudget(TaskPlan plan, ServiceTask task)
    {
        var state = plan.State;
        if (task.IsOfJob() || task.Status.State != TaskState.Running || !IsBeingDrained(state, task))
            return false;
        var deadline = DrainEvictionOf(task)?.At + Draining.ExplicitDeadlineOf(state.Node(task.NodeId!.Value)!);
        if (deadline is not null && plan.IsDue(deadline.Value))
            return false;
        if (HasProtectedOwner(state, task))
            return true;
        if (!IsProtectedFromDrain(state, task))
            return false;
        if (IsNodeLost(state, task))
            return true; // the node would apply the stop when it reconnects, even if other replicas are down by then
        return !plan.TryAdmitStop(task, StopCause.Drain);
    }

    /// <summary>Whether a drain needs the approval of the <see cref="DisruptionCheck"/> to stop the task.</summary>
    public static bool IsProtectedFromDrain(StateSnapshot state, ServiceTask task)
    {
        if (VolumeLocks.DumpTargetOf(state, task) is not null)
            return true; // the task or a sidecar is restoring a database dump
        ServiceTask[] withSidecars = [.. DisruptionCheck.WithDependents(state, [task])];
        var mustStayAvailable = withSidecars.Any(t => DisruptionCheck.HasBudget(state, t) || IsDatabaseReplica(t));
        return mustStayAvailable && withSidecars.Any(t => VolumeFailover.IsPinnedByData(state, t));

        bool IsDatabaseReplica(ServiceTask member) =>
            state.Service(member.ServiceId) is { } service && !ServiceGroups.OthersOf(state, service).IsEmpty;
    }

    /// <summary>Whether the task is a sidecar of a protected task that has not been told to stop yet.</summary>
    internal static bool HasProtectedOwner(StateSnapshot state, ServiceTask task) =>
        DisruptionCheck.WithDependencies(state, task).Skip(1) // the first is the task itself
            // By rule 1, a global task waits for the non-global tasks. So a non-global sidecar must not wait for it.
            .Where(owner => IsOfGlobalService(task) || !IsOfGlobalService(owner))
            .Any(owner => !ReservationTable.IsStopping(owner) && IsProtectedFromDrain(state, owner));

    /// <summary>Rule 4: a task that cannot move, such as a database, stays while the drain stops its clients, because
    /// they may still have to save their work. The drain deadline limits this wait.</summary>
    internal static bool AwaitsClients(TaskPlan plan, ServiceTask task)
    {
        var state = plan.State;
        if (task.IsOfJob() || task.Status.State != TaskState.Running || DrainEvictionOf(task) is not { } eviction)
            return false;
        if (IsNodeLost(state, task) || !VolumeFailover.IsPinnedByData(state, task) || !HasDrainedClient(state, task))
            return false;
        if (plan.IsDue(eviction.At + Draining.DeadlineOf(state.Node(task.NodeId!.Value)!)))
            return false;
        plan.RequeueAt(plan.Now + OneShots.PollInterval); // the end of another service's task wakes no reconciler
        return true;
    }

    /// <summary>Whether a task of a replicated client still runs on the task's node, and is being drained.</summary>
    private static bool HasDrainedClient(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && Dependents.Of(state, service) // clients and sidecars
            .Where(other => other.Spec.Mode is { IsGlobal: false, IsJob: false })
            .Where(other => Dependencies.Of(other.Spec).IsEmpty) // skips sidecars, which stop after their owner
            .SelectMany(client => state.TasksOf(client.Id).Values)
            .Any(other => other.NodeId == task.NodeId && other.Status.State == TaskState.Running
                && IsBeingDrained(state, other));

    /// <summary>The eviction that starts the drain timer. Rebalancing evictions may be old, and are ignored.</summary>
    public static Eviction? DrainEvictionOf(ServiceTask task) =>
        task.Eviction is { IsRebalancing: true } ? null : task.Eviction;

    private static bool IsOfGlobalService(ServiceTask task) => task.PinnedNode is not null && !task.IsOfJob();

    /// <summary>A global task's node accepts no new tasks: it is paused, outdated, unreachable or removed.</summary>
    public static bool IsNodeBlocked(StateSnapshot state, ServiceTask task) =>
        task.PinnedNode is { } id && state.Node(id) is not { IsAvailable: true };
}
