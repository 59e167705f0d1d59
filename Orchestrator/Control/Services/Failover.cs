using Orchestrator.Control.Nodes;

namespace Orchestrator.Control.Services;

/// <summary>
/// Replaces the tasks of a down node. Each old task is stopped only when its replacement runs. Until then, its desired
/// state stays running, and the other reconciliation steps ignore it. If the node returns first, the replica's slot
/// has two tasks, and <see cref="Scaling.StopDuplicates"/> keeps the running one.
/// </summary>
internal static class Failover
{
    /// <param name="progress">gives each task's slot and its replacement's revision, even without an update</param>
    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        ServiceTask[] lost = [.. plan.Active.Where(task => NeedsReplacing(plan, task))];
        if (lost.Length == 0)
            return;
        var lostIds = lost.Select(task => task.Id).ToHashSet();
        var survivors = plan.Active.Where(task => !lostIds.Contains(task.Id)).ToLookup(progress.SlotOf);
        foreach (var slot in lost.GroupBy(progress.SlotOf))
        {
            var isTakenOver = survivors[slot.Key].Any(other => HasTakenOver(progress, other));
            foreach (var task in slot)
                if (!isTakenOver && MayKeepUntilReplaced(plan, task))
                    plan.Hide(task); // from the other reconciliation steps
                else
                    plan.TryStop(task, StopCause.NodeLost);
            if (survivors.Contains(slot.Key))
                continue; // the slot already has a replacement
            var newest = slot.MaxBy(task => task.Meta.CreatedAt)!;
            plan.BumpVersion(newest); // the lost task may be unchanged, but must get only one replacement
            var restartHistory = Replacement.RecordWithoutFailure(newest, plan.Now); // a lost node adds no backoff
            Replacement.CreateFor(plan, progress, newest, restartHistory);
        }
    }

    private static bool NeedsReplacing(TaskPlan plan, ServiceTask task) =>
        task.PinnedNode is null && !task.Status.State.IsTerminal() && NodeEviction.IsNodeLost(plan.State, task)
        && NodeEviction.MustLeave(plan, task); // waits for the rescheduling delay, and for fencing where it is needed

    /// <summary>A volume's single writer takes over when it starts, because it may write before it is ready.</summary>
    private static bool HasTakenOver(UpdateProgress progress, ServiceTask task) =>
        task.Status.State is TaskState.Running or TaskState.Complete
        || (task.Status.State == TaskState.Starting && progress.Update.IsSingleWriter(task));

    private static bool MayKeepUntilReplaced(TaskPlan plan, ServiceTask task)
    {
        var hasStarted = task.Status.State is TaskState.Starting or TaskState.Running;
        var isNodeInCluster = plan.State.Node(task.NodeId!.Value) is { Status.HasLeft: false };
        if (!hasStarted || !isNodeInCluster || task.Eviction is { IsGraceful: false })
            return false;
        if (NodeEviction.IsBeingDrained(plan.State, task) && !NodeEviction.WaitsForBudget(plan, task))
            return false;
        return !ServiceOptions.Exclusive.Of(plan.State.SpecOf(task)); // at most one such task may run
    }
}
