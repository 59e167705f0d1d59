using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Where a pending task's slot (its replica, such as <c>db.1</c>) has run before.</summary>
internal sealed class SlotHistory(StateSnapshot state)
{
    private readonly Dictionary<ServiceId, Dictionary<int, ServiceTask>> _lastTasks = [];

    /// <summary>The newest task of the same slot that has run.</summary>
    public ServiceTask? LastTaskOf(ServiceTask task)
    {
        var slots = _lastTasks.Entry(task.ServiceId) ??= VolumeMounts.LastRunOf(state, task.ServiceId);
        return slots.GetValueOrDefault(task.Slot);
    }

    /// <summary>The slot's last node. A removed slot may lack tasks, so its placement record comes first.</summary>
    public NodeId? LastNodeOf(ServiceTask task) => LastTaskOf(task) is { Desired: < TaskState.Remove } last
        ? last.NodeId
        : state.Placements.GetValueOrDefault(ServiceNameOf(task))?.NodeOf(task.Slot) ?? LastTaskOf(task)?.NodeId;

    /// <summary>Whether an earlier task of the slot, even of a removed service, holds resources on the node.</summary>
    public bool HasPredecessorOn(NodeId node, ServiceTask task) => LastTaskOf(task) is { } last && last.NodeId == node
        ? last.Status.State.HoldsResources()
        : state.TasksOn(node).Values.Any(old => old.Slot == task.Slot && old.ServiceId != task.ServiceId
            && old.Status.State.HoldsResources() && ServiceNameOf(old) == ServiceNameOf(task));

    /// <summary>Rebalancing evicted the slot's last task, or a task whose network or volumes it shared.</summary>
    public bool WasRebalanced(ServiceTask task) => LastTaskOf(task) is { } last
        && (last.Allocation?.Shared ?? []).Select(shared => state.Task(shared.TaskId)).Append(last)
            .Any(moved => moved?.Eviction is { IsRebalancing: true });

    /// <summary>The node keeps rejecting the revision, for example because the bind source is gone.</summary>
    public bool IsRejectedOn(NodeId node, ServiceTask task) =>
        task.Restart?.Failures >= TaskGroupContext.FailureThreshold
        && state.ReplacedTaskOf(task) is { Status.State: TaskState.Rejected } previous
        && previous.NodeId == node && previous.Revision == task.Revision;

    private string ServiceNameOf(ServiceTask task) => PlacementRecords.KeyOf(state.SpecOf(task));
}
