using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>Keeps one task on each eligible node for global services and jobs, like a DaemonSet. An unreachable node
/// keeps its task, which cannot move elsewhere and may still be running.</summary>
/// <remarks>A node is ineligible if it is drained, or fails the spec's constraints, platforms or security restrictions.
/// A service's running task on an ineligible node that is not drained is called excluded, and
/// <see cref="StopExcluded"/> stops it gradually. <see cref="Apply"/> stops other tasks on ineligible nodes.</remarks>
internal static class GlobalTasks
{
    /// <param name="run">the job's run number; 0 for a service</param>
    /// <param name="revision">the revision for new tasks; its constraints apply to all tasks</param>
    public static void Apply(TaskPlan plan, ServiceId service, ulong run, ulong revision)
    {
        var spec = plan.State.Revision(service, revision)!.Spec;
        StopOnRemovedOrIneligibleNodes(plan, run, spec);
        CreateMissing(plan, run, revision, spec);
    }

    public static bool HasRunFinished(TaskPlan plan, ServiceId service, JobRun run)
    {
        var spec = plan.State.Revision(service, run.Revision)!.Spec;
        var finishedNodes = plan.Active.Where(task => task.Run == run.Number && Restarts.IsFinal(plan.State, task))
            .Select(task => task.PinnedNode) // a failed task counts too
            .Concat(plan.CompletedSlots.Where(done => done.Run == run.Number).Select(done => done.Node)).ToHashSet();
        var isRunning = plan.Active.Any(task => task.Run == run.Number && task.Status.State.HoldsResources()
            && !NodeEviction.IsNodeLost(plan.State, task));
        return !isRunning && finishedNodes.Count > 0
            && plan.State.Nodes.Values.All(node => finishedNodes.Contains(node.Id) || !AcceptsNewTask(node, spec));
    }

    /// <summary>Stops excluded tasks. Call it after the rolling update step, so that the updated tasks receive traffic
    /// first. Tasks that an update has excluded stop within its parallelism. Tasks whose node has changed stop without
    /// that limit, but one with a disruption budget stops only if the service has an eligible node.</summary>
    public static void StopExcluded(TaskPlan plan, Service service, UpdateProgress progress)
    {
        var state = plan.State;
        var spec = state.Revision(service.Id, progress.RevisionFor(null))!.Spec; // the spec that a new slot would get
        var excluded = plan.Active.Where(task => ExclusionOf(state, task, spec) is not null).ToList();
        if (excluded.Count == 0)
            return;
        var hasEligibleNode = HasEligibleNode(state, service.Id, spec);
        var hasUnstoredTask = plan.Active.Any(task => state.Task(task.Id) is null && !WaitsForOldTask(task, progress));
        var updateBudget = StopsAllowedByUpdate(plan, progress, excluded, hasEligibleNode);
        foreach (var task in excluded.OrderBy(task => task.Status.IsServing).ThenBy(task => task.Status.IsPrimary))
        {
            var hasDisruptionBudget = DisruptionCheck.HasBudget(state, task);
            if (hasDisruptionBudget && hasUnstoredTask)
                continue; // the budget cannot count the new task as unavailable until it is stored
            var reason = ExclusionOf(state, task, spec)!;
            // If the node meets the constraints of the task's own spec, then the update has changed them.
            var isExcludedByUpdate = MeetsConstraints(state.Node(task.PinnedNode!.Value)!, state.SpecOf(task));
            if (isExcludedByUpdate && updateBudget > 0 && plan.TryEvict(task, StopCause.Update, reason))
                updateBudget--;
            else if (!isExcludedByUpdate && (hasEligibleNode || !hasDisruptionBudget))
                plan.TryEvict(task, StopCause.Constraints, reason);
        }
    }

    /// <summary>How many more tasks may stop within the update's parallelism.</summary>
    private static int StopsAllowedByUpdate(
        TaskPlan plan, UpdateProgress progress, List<ServiceTask> excluded, bool hasEligibleNode)
    {
        var isUpdating = plan.Active.Except(excluded)
            .Any(task => progress.IsUpdating(task) && !WaitsForOldTask(task, progress));
        var awaitsEligibleNode = !hasEligibleNode && progress.Policy.FailureAction != FailureAction.Continue;
        if (isUpdating || awaitsEligibleNode) // unlike ReasonToBlockUpdate, even if the old revision fits no node
            return 0;
        return progress.Parallelism - plan.Tasks.Count(task => RollingUpdate.IsStopping(plan.State, task));
    }

    /// <summary>Nodes may share storage, so a new task with writable mounts waits until the old one stops.</summary>
    private static bool WaitsForOldTask(ServiceTask task, UpdateProgress progress) =>
        !task.MayStart && task.Restart is null && progress.IsSingleWriter(task); // a restart's old task has ended

    /// <summary>As with a replicated service, an update stops no task if no node meets the new constraints.</summary>
    /// <returns>why the update cannot proceed; null if it can</returns>
    public static string? ReasonToBlockUpdate(StateSnapshot state, Service service)
    {
        if (service is not { Spec.Mode.Kind: ModeKind.Global, UpdateStatus: { From: { } oldRevision } status })
            return null;
        var isReplacingTasks = oldRevision != service.TemplateRevision && (status.IsInProgress || status.IsPaused);
        if (!isReplacingTasks || state.Revision(service.Id, oldRevision)?.Spec is not { } oldSpec)
            return null;
        var formerNode = state.Nodes.Values.FirstOrDefault(
            node => !MeetsConstraints(node, service.Spec) && IsEligible(node, oldSpec));
        if (formerNode is null || HasEligibleNode(state, service.Id, service.Spec))
            return null;
        return $"no available node meets the new constraints: {NodeEligibility.RejectionOf(formerNode, service.Spec)}";
    }

    /// <returns>why the task is excluded; null if it is not, which includes the tasks of jobs (Run above 0)</returns>
    public static string? ExclusionOf(StateSnapshot state, ServiceTask task, ServiceSpec spec) =>
        task is { Run: 0, Status.State: TaskState.Running, PinnedNode: { } nodeId }
        && state.Node(nodeId) is { Spec.Availability: not Availability.Drain } node
            ? NodeEligibility.RejectionOf(node, spec)
            : null;

    /// <summary>Whether any node can run the spec. A paused or full node counts if it runs the service.</summary>
    public static bool HasEligibleNode(StateSnapshot state, ServiceId service, ServiceSpec spec)
    {
        var running = state.TasksOf(service).Values
            .Where(task => task is { Desired: <= TaskState.Complete, Status.State: TaskState.Running })
            .Select(task => task.PinnedNode).ToHashSet();
        return state.Nodes.Values.Any(node => (node.IsSchedulable || (node.IsReady && running.Contains(node.Id)))
            && IsEligible(node, spec));
    }

    private static void StopOnRemovedOrIneligibleNodes(TaskPlan plan, ulong run, ServiceSpec spec)
    {
        foreach (var task in plan.Tasks)
        {
            if (task.Run != run || task.PinnedNode is not { } nodeId)
                continue;
            if (plan.State.Node(nodeId) is not { } node)
            {
                plan.TryStop(task, StopCause.NodeLost, TaskState.Remove); // nothing else deletes this slot's old tasks
                continue;
            }
            if (task.Desired > TaskState.Complete || Restarts.IsFinal(plan.State, task)
                || NodeEligibility.RejectionOf(node, spec) is not { } reason)
                continue;
            var isDrained = node.Spec.Availability == Availability.Drain;
            // A drain stops the task after the other tasks, which may need it, and within its disruption budget.
            if (isDrained && !NodeEviction.LeavesLast(plan.State, task) && !NodeEviction.WaitsForBudget(plan, task))
                plan.TryEvict(task, StopCause.ForcedDrain, reason);
            else if (!isDrained && ExclusionOf(plan.State, task, spec) is null)
                plan.TryEvict(task, StopCause.Constraints, reason);
        }
    }

    private static void CreateMissing(TaskPlan plan, ulong run, ulong revision, ServiceSpec spec)
    {
        var filledSlots = plan.Active.Select(task => task.SlotKey).Concat(plan.CompletedSlots).ToHashSet();
        var missing = from node in plan.State.Nodes.Values
                      let slot = new TaskSlot(run, 0, node.Id)
                      where !filledSlots.Contains(slot) && (AcceptsNewTask(node, spec) || StartsAgain(node))
                      select slot;
        Replacement.FillSlots(plan, missing.Take(Scaling.MaxNewTasks), revision);

        // A full disk does not keep a service from returning to its node, such as after a drain.
        bool StartsAgain(Node node) => node is { IsAvailable: true, IsDiskFull: true } && IsEligible(node, spec)
            && plan.Tasks.Any(task => task.NodeId == node.Id);
    }

    /// <summary>A job also runs on a node with a full disk, which it may be meant to clean up.</summary>
    private static bool AcceptsNewTask(Node node, ServiceSpec spec) =>
        (spec.Mode.IsJob ? node.IsAvailable : node.IsSchedulable) && IsEligible(node, spec);

    private static bool IsEligible(Node node, ServiceSpec spec) => NodeEligibility.RejectionOf(node, spec) is null;

    /// <summary>The part of eligibility that checks only the placement constraints and platforms.</summary>
    private static bool MeetsConstraints(Node node, ServiceSpec spec) => NodeEligibility.Allows(node, spec);
}
