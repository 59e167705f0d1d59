using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Ends tasks that can never run, deletes removed tasks, and applies the task history limit.</summary>
internal static class Reaper
{
    public static void Apply(TaskPlan plan, int historyLimit)
    {
        foreach (var task in plan.Tasks)
        {
            if (IsOnRemovedNode(plan, task))
                plan.SetState(task, TaskState.Orphaned, "the node was removed");
            else if (IsOrphan(plan, task))
                plan.SetState(task, TaskState.Orphaned, "the node has been down for too long");
            else if (task.Desired >= TaskState.Shutdown && task.Status.State < TaskState.Assigned)
                plan.SetState(task, TaskState.Shutdown, "stopped before it was scheduled");
        }
        foreach (var task in plan.Tasks.Where(t => t.Desired == TaskState.Remove && t.Status.State.IsTerminal()))
            plan.Delete(task);
        // Most services have no history, and this runs on every task status update.
        if (historyLimit < 0 || !plan.Tasks.Any(IsHistory))
            return;
        var overLimit = plan.Tasks.CountBy(task => task.SlotKey).Where(slot => slot.Value > historyLimit)
            .Select(slot => slot.Key).ToHashSet();
        if (overLimit.Count > 0)
            foreach (var slot in plan.Tasks.Where(t => overLimit.Contains(t.SlotKey)).GroupBy(t => t.SlotKey))
                TrimHistory(plan, slot, historyLimit);
    }

    private static void TrimHistory(TaskPlan plan, IEnumerable<ServiceTask> slot, int limit)
    {
        var newestFirst = slot.OrderByDescending(task => task.Meta.CreatedAt)
            .ThenBy(task => task.Id.Value, StringComparer.Ordinal).ToList();
        var active = newestFirst.FindAll(task => task.IsDesiredToRun());
        var past = newestFirst.FindAll(task => !task.IsDesiredToRun());
        // Keep the newest past task, then failed ones: they are more informative than tasks that were only replaced.
        var mostUsefulFirst = past.Take(1).Concat(past.Skip(1).OrderBy(task => HasFailed(task) ? 0 : 1));
        // The out-of-memory alert is derived from this task, so a small limit must not delete it while it is recent.
        var lastOutOfMemory = past.Find(task =>
            task.Status.Details.IsOutOfMemory && !plan.IsDue(task.Meta.UpdatedAt + Defaults.FailureWindow));
        foreach (var old in mostUsefulFirst.Skip(limit - active.Count))
            if (IsHistory(old) && !IsStillNeeded(plan, old, active) && old != lastOutOfMemory
                && !PeerOutages.IsLastHealthyTask(plan.State, old, slot)
                && !DefaultStartPeriod.NeedsAsEvidence(plan.State, old, active))
                plan.Delete(old);
    }

    /// <summary>Whether an unscheduled replacement needs the old task: to inherit its reserved resources, to return
    /// to a paused or full node after a volume lock (<see cref="VolumeDrains.MayPlaceOn"/>), or to return to a node
    /// that has memory pressure.</summary>
    private static bool IsStillNeeded(TaskPlan plan, ServiceTask old, List<ServiceTask> active) =>
        active.Any(task => task.NodeId is null && task.Restart?.Replaces == old.Id)
        && (active.Any(task => RetainedResources.PredecessorOf(plan.State, task)?.Id == old.Id)
            || (plan.State.Node(old.NodeId) is { } node && MemoryPressure.Of(node) is not null));

    private static bool HasFailed(ServiceTask task) => task.Status.State is TaskState.Failed or TaskState.Rejected;

    private static bool IsHistory(ServiceTask task) =>
        !task.IsDesiredToRun() && task.Status.State.IsTerminal();

    private static bool IsOnRemovedNode(TaskPlan plan, ServiceTask task) =>
        !task.Status.State.IsTerminal() && task.NodeId is { } id && plan.State.Node(id) is null;

    /// <summary>Whether the task's node has been down for too long. Exempt are tasks that are kept until a replacement
    /// takes over, and those that wait for their node to return.</summary>
    private static bool IsOrphan(TaskPlan plan, ServiceTask task)
    {
        if (task.Status.State.IsTerminal() || plan.IsHidden(task))
            return false;
        if (plan.State.Node(task.NodeId) is not { Status: { State: NodeState.Down } status }
            || NodeEviction.AwaitsNode(plan.State, task))
            return false;
        var timeout = Defaults.OrphanAfter;
        if (task.IsDesiredToRun() && plan.State.Service(task.ServiceId) is { } service)
        {
            if (Rescheduling.Of(service.Spec, plan.State.Cluster?.Spec) is not { } wait)
                return false; // the service never reschedules its tasks
            timeout = wait > timeout ? wait : timeout;
        }
        return plan.IsDue(status.Since + timeout);
    }
}
