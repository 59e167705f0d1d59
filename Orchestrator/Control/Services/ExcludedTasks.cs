using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>Stops the excluded tasks of a global service: those that run on a node that the spec no longer allows. They
/// get no replacement, so they stop gradually. Jobs and drained nodes are left to <see cref="GlobalTasks"/>.</summary>
/// <remarks>A task is excluded by an update of the constraints, or by a change of its node.</remarks>
internal static class ExcludedTasks
{
    public static bool IsExcluded(StateSnapshot state, ServiceTask task, ServiceSpec spec) =>
        ReasonOf(state, task, spec) is not null;

    /// <summary>If the node still meets the task's own constraints, then an update has excluded the task.</summary>
    public static bool IsCausedByUpdate(StateSnapshot state, ServiceTask excluded) =>
        NodeEligibility.Allows(state.Node(excluded.PinnedNode!.Value)!, state.SpecOf(excluded));

    /// <summary>Call this after the rolling update step, so that the updated tasks receive traffic first.</summary>
    public static void Stop(TaskPlan plan, Service service, UpdateProgress progress)
    {
        var state = plan.State;
        var spec = state.Revision(service.Id, progress.Revision.OfNewSlot())!.Spec;
        var excluded = plan.Active.Where(task => IsExcluded(state, task, spec)).ToList();
        if (excluded.Count == 0)
            return;
        var hasEligibleNode = GlobalTasks.HasEligibleNode(state, service.Id, spec);
        var unusedParallelism = UnusedParallelism(plan, progress, excluded, hasEligibleNode);
        // A disruption budget cannot count a task as unavailable before this reconciliation has stored it.
        var isBudgetOutdated = plan.Active.Any(task => state.Task(task.Id) is null && !WaitsForOldTask(task, progress));
        foreach (var task in excluded.OrderBy(task => task.Status.IsServing).ThenBy(task => task.Status.IsPrimary))
        {
            var hasBudget = DisruptionCheck.HasBudget(state, task);
            if (hasBudget && isBudgetOutdated)
                continue;
            var reason = ReasonOf(state, task, spec)!;
            if (IsCausedByUpdate(state, task))
            {
                if (unusedParallelism > 0 && plan.TryEvict(task, StopCause.Update, reason))
                    unusedParallelism--;
            }
            else if (hasEligibleNode || !hasBudget) // a task with a budget stays if the service can run nowhere else
                plan.TryEvict(task, StopCause.Constraints, reason);
        }
    }

    /// <summary>As with a replicated service, an update stops no task if no node meets the new constraints.</summary>
    /// <returns>why the update cannot proceed; null if it can, or if no node met the old constraints either</returns>
    public static string? ReasonToBlockUpdate(StateSnapshot state, Service service)
    {
        if (service.Spec.Mode.Kind != ModeKind.Global || !service.UpdateChangesTemplate())
            return null;
        var update = service.UpdateStatus!;
        var isUnfinished = update.IsInProgress || update.IsPaused;
        if (!isUnfinished || state.Revision(service.Id, update.From!.Value)?.Spec is not { } oldSpec)
            return null;
        var formerNode = state.Nodes.Values.FirstOrDefault(
            node => !NodeEligibility.Allows(node, service.Spec) && GlobalTasks.IsEligible(node, oldSpec));
        if (formerNode is null || GlobalTasks.HasEligibleNode(state, service.Id, service.Spec))
            return null;
        return $"no available node meets the new constraints: {NodeEligibility.RejectionOf(formerNode, service.Spec)}";
    }

    /// <summary>How many of the tasks that the update has excluded may stop now.</summary>
    private static int UnusedParallelism(
        TaskPlan plan, UpdateProgress progress, List<ServiceTask> excluded, bool hasEligibleNode)
    {
        var isUpdatingOtherNodes = plan.Active.Except(excluded)
            .Any(task => progress.Pace.IsUpdating(task) && !WaitsForOldTask(task, progress));
        if (isUpdatingOtherNodes)
            return 0;
        // Only the failure action "continue" lets an update stop the service everywhere.
        if (!hasEligibleNode && progress.Update.Policy.FailureAction != FailureAction.Continue)
            return 0;
        return progress.Update.Parallelism - plan.Tasks.Count(task => RollingUpdate.IsStopping(plan.State, task));
    }

    /// <summary>Nodes may share storage, so the first task on a new node waits for the excluded task to stop if it has
    /// writable mounts. The stop must then not wait for that new task.</summary>
    private static bool WaitsForOldTask(ServiceTask task, UpdateProgress progress) =>
        !task.MayStart && task.Restart is null && progress.Update.IsSingleWriter(task);

    private static string? ReasonOf(StateSnapshot state, ServiceTask task, ServiceSpec spec) =>
        task is { Run: 0, Status.State: TaskState.Running, PinnedNode: { } nodeId }
        && state.Node(nodeId) is { Spec.Availability: not Availability.Drain } node
            ? NodeEligibility.RejectionOf(node, spec)
            : null;
}
