using Orchestrator.Control.Stacks;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides which tasks may run on a drained or paused node because their volumes are there. Pure.</summary>
internal static class VolumeDrains
{
    /// <summary>A task stays until the volumes that a drain moves have left: all under <c>drain --move-volumes</c>, and
    /// otherwise its kept image volumes.</summary>
    public static bool KeepsTask(StateSnapshot state, Node node, ServiceTask task)
    {
        if (node.Spec.Availability != Availability.Drain || task.PinnedNode is not null) // only global tasks are pinned
            return false;
        // A move waits for the jobs that use its volume, so a stated deadline must stop them.
        if (Draining.ExplicitDeadlineOf(node) is not null && IsJobOrMigration(state, task))
            return false;
        var awaitsMove = Draining.MoveRequestOf(node) is not null
            ? HasDataOn(state, node, task)
            : Draining.ExplicitDeadlineOf(node) is null && HasMovingImageVolume(state, node, task);
        return awaitsMove || SharesWithKeptTask(state, node, task);
    }

    private static bool IsJobOrMigration(StateSnapshot state, ServiceTask task) => task.IsOfJob()
        || (state.Service(task.ServiceId) is { } service && OneShots.RunsToCompletion(service.Spec)
            && OneShots.IsMigration(state, service));

    /// <summary>After a failed move, the task stops and waits like one with a named volume, so that the drain ends.
    /// </summary>
    private static bool HasMovingImageVolume(StateSnapshot state, Node node, ServiceTask task) =>
        KeptVolumes.Of(state, task).Any(copy => copy.NodeId == node.Id && KeptVolumes.MustMove(state, copy)
            && !DrainMoves.FailuresOf(state, node)
                .Any(move => !move.IsTargetFault && move.Volumes.Contains(copy.Name)));

    /// <summary>Whether a task may return to its data on a node that is paused, drained or out of disk space.</summary>
    /// <remarks>Without this, a task that was stopped for a backup or a failed move could not restart.</remarks>
    public static bool MayPlaceOn(StateSnapshot state, Node node, ServiceTask task) =>
        node is { IsReady: true, Description.RuntimeError.Length: 0 } && (node.Spec.Availability == Availability.Drain
            ? KeepsTask(state, node, task) && !WouldTieImageVolumes(state, node, task)
            : ReplacesEvictedTask(state, node, task));

    /// <summary>A new named volume would keep the replica's image volumes on the node, so the drain would stop the task
    /// at once. The task waits for their move instead.</summary>
    private static bool WouldTieImageVolumes(StateSnapshot state, Node node, ServiceTask task) =>
        Draining.MoveRequestOf(node) is null && HasMovingImageVolume(state, node, task)
        && VolumeMounts.Of(state, task).Any(mount => mount.Owner is null && mount.IsLocalOn(node));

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
        VolumeFailover.Of(state, task.ServiceId) != FailoverPolicy.Always && (
            VolumeMounts.Of(state, task).SelectMany(mount => state.CopiesOn(mount.Name, node.Id))
                .Any(copy => copy.IsActive && copy.Serves(state, task))
            || (state.AllowsNewFields()
                && PathCopies.Of(state, state.SpecOf(task), task.Slot).Exists(copy => copy.NodeId == node.Id)));
}
