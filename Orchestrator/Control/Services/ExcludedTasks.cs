using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Services;

/// <summary>A task of a global service is excluded if it runs on a node that the spec no longer allows. Either an
/// update has changed the constraints, or the node has changed, as by losing a label. Such tasks get no replacement, so
/// they are stopped gradually. Jobs and drained nodes are left to <see cref="GlobalTasks"/>.</summary>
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
        // The spec that a new task would get. While an update is paused or waits, that is still the old one.
        var spec = state.Revision(service.Id, progress.Revision.OfNewSlot())!.Spec;
        var excluded = plan.Active.Where(task => IsExcluded(state, task, spec)).ToList();
        if (excluded.Count == 0)
            return;
        var hasEligibleNode = GlobalTasks.HasEligibleNode(state, service.Id, spec);
        var mayStopForUpdate = hasEligibleNode || UnplaceableUpdate.MayStopService(state, service);
        var stopsLeftForUpdate = mayStopForUpdate ? UnusedParallelism(plan, progress, excluded) : 0;
        var usesDisruptionBudget = DisruptionCheck.HasBudget(state, excluded[0]); // the same for all of these tasks
        if (usesDisruptionBudget && HasUnstoredTask(plan, progress))
            return;
        // If a node has changed and the service can run nowhere else, only a disruption budget keeps its tasks.
        var mayStopForNodeChange = hasEligibleNode || !usesDisruptionBudget;

        foreach (var task in excluded.OrderBy(task => task.Status.IsServing).ThenBy(task => task.Status.IsPrimary))
        {
            var reason = ReasonOf(state, task, spec)!;
            if (IsCausedByUpdate(state, task))
            {
                if (stopsLeftForUpdate > 0 && plan.TryEvict(task, StopCause.Update, reason))
                    stopsLeftForUpdate--;
            }
            else if (mayStopForNodeChange)
                plan.TryEvict(task, StopCause.Constraints, reason);
        }
    }

    /// <summary>How many of the tasks that the update has excluded may stop now.</summary>
    private static int UnusedParallelism(TaskPlan plan, UpdateProgress progress, List<ServiceTask> excluded)
    {
        // The new tasks on the other nodes come first.
        if (plan.Active.Except(excluded).Any(task => progress.Pace.IsUpdating(task) && MayBeAwaited(task, progress)))
            return 0;
        return progress.Update.Parallelism - plan.Tasks.Count(task => RollingUpdate.IsStopping(plan.State, task));
    }

    /// <summary>Whether this reconciliation has created a task. A disruption budget sees only stored tasks, so it would
    /// not count that one as unavailable. The stops therefore wait for the next reconciliation.</summary>
    private static bool HasUnstoredTask(TaskPlan plan, UpdateProgress progress) =>
        plan.Active.Any(task => plan.State.Task(task.Id) is null && MayBeAwaited(task, progress));

    /// <summary>Whether an excluded task may wait for this new task. That would be a deadlock in one case: the new task
    /// is the first on its node, is a single writer, and may not start yet. Nodes may share storage, so such a task
    /// itself waits until the excluded task has stopped.</summary>
    private static bool MayBeAwaited(ServiceTask newTask, UpdateProgress progress)
    {
        var isFirstOnNode = newTask.Restart is null; // only a task that replaces another has a restart record
        return newTask.MayStart || !isFirstOnNode || !progress.Update.IsSingleWriter(newTask);
    }

    private static string? ReasonOf(StateSnapshot state, ServiceTask task, ServiceSpec spec) =>
        task is { Run: 0, Status.State: TaskState.Running, PinnedNode: { } nodeId } // run 0: not a job
        && state.Node(nodeId) is { Spec.Availability: not Availability.Drain } node
            ? NodeEligibility.RejectionOf(node, spec)
            : null;
}
