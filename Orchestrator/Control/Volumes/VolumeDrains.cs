namespace Orchestrator.Control.Volumes;

/// <summary>Decides which tasks may run on a drained or paused node because their volumes are there. Pure.</summary>
/// <remarks>A volume has a copy on each node that stores its data. If the copy is bound, like a local PersistentVolume,
/// all tasks that mount the volume need that node. Otherwise only the replicas that use this copy do.</remarks>
internal static class VolumeDrains
{
    /// <summary>Under <c>drain --move-volumes</c>, a task stays until its volumes have moved.</summary>
    public static bool KeepsTask(StateSnapshot state, Node node, ServiceTask task) =>
        Draining.MoveRequestOf(node) is not null && task.PinnedNode is null // only global tasks are pinned
        && (HasDataOn(state, node, task) || SharesWithKeptTask(state, node, task));

    /// <summary>Whether a task may return to its data on a node that is paused, drained or out of disk space.</summary>
    /// <remarks>Without this, a task that was stopped for a backup or a failed move could not restart.</remarks>
    public static bool MayPlaceOn(StateSnapshot state, Node node, ServiceTask task) =>
        node is { IsReady: true, Description.RuntimeError.Length: 0 } && (KeepsTask(state, node, task)
            || (node.Spec.Availability != Availability.Drain && ReplacesEvictedTask(state, node, task)));

    private static bool SharesWithKeptTask(StateSnapshot state, Node node, ServiceTask task) =>
        (task.Allocation?.Shared ?? []).Any(shared => state.Task(shared.TaskId) is { } owner
            && KeepsTask(state, node, owner));

    /// <summary>The task's predecessor on this node was evicted for a backup, restore or move of its volume.</summary>
    private static bool ReplacesEvictedTask(StateSnapshot state, Node node, ServiceTask task) =>
        state.ReplacedTaskOf(task) is { } old && old.NodeId == node.Id
        && VolumeLocks.EvictedByLock(old); // these operations lock the volume, which evicts its tasks

    /// <summary>Whether the task needs this node's copy of a volume. False with <c>--volume-failover</c>: such a volume
    /// is a cache, which is not worth moving.</summary>
    private static bool HasDataOn(StateSnapshot state, Node node, ServiceTask task) =>
        VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Always && VolumeMounts.Of(state, task)
            .SelectMany(mount => state.CopiesOn(mount.Name, node.Id))
            .Where(copy => copy.IsActive) // neither replaced by another copy nor being removed
            .Any(copy => copy.IsBound || copy.Slots.Contains(state.NameOf(task))); // replica names, such as db.1
}
