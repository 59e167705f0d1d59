using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Volume binding: after the scheduler has chosen a task's node, records which copy of a volume the task's
/// replica (slot) uses there.</summary>
internal sealed class VolumeBinder(StateSnapshot state, VolumeChangeSet changeSet, VolumeCopyFinder finder)
{
    /// <returns>the record to store; null if the volume is not on the node's disk</returns>
    public Volume? Bind(ServiceTask task, VolumeMount mount, Node node)
    {
        var active = changeSet.ActiveOn(mount.Name, node.Id);
        // Away from its kept volume, a task starts like the replica's first one, on a new volume of its image.
        if (active is null && (mount.Owner is not null || !mount.IsLocalOn(node)))
            return null;
        if (VolumeMounts.SlotOf(state, task) is not { } slot) // a global task has no slot to record
            return changeSet.Put(active ?? NewCopy(task, mount.Name, node));
        var data = finder.Locate(task, mount, VolumeFailover.Of(state, task, mount));
        var failsOver = !data.Nodes.IsEmpty && !data.IsOn(node.Id);
        var copy = active ?? (failsOver ? FailoverCopy(task, mount.Name, node) : NewCopy(task, mount.Name, node));
        if (failsOver)
            copy = copy with
            {
                Warning = $"task {slot}.{task.Id} fails over to node {node.Description.Hostname} without its data: "
                    + data,
            };
        // After a failover, the slot stays with its old copy until the new task runs.
        if (changeSet.OfSlot(mount.Name, slot) is not null)
            return changeSet.Put(copy);
        if (BecomesBound(task, mount))
            copy = copy with { IsPerNode = false };
        return changeSet.Put(copy with { Slots = copy.Slots.Add(slot) });
    }

    /// <summary>The first copy that a slot uses becomes bound, unless each node gets its own.</summary>
    private bool BecomesBound(ServiceTask task, VolumeMount mount) =>
        !finder.UsesCopyPerNode(task, mount)
        && !changeSet.CopiesOf(mount.Name).Any(copy => copy.IsBound || VolumeCopyFinder.IsUsedBySlots(copy));

    /// <summary>A task must start empty after a reset. So the copy gets a Docker name of its own if the plain name
    /// belongs to an old copy on the node, or if any copy was replaced or removed and the node has that name.</summary>
    private Volume NewCopy(ServiceTask task, string name, Node node)
    {
        var copies = changeSet.CopiesOf(name);
        var volume = WithUnusedId(task, name, node) with { IsPerNode = true };
        var isNameOfOldCopy = copies.Any(copy => copy.NodeId == node.Id && copy.EngineName == name);
        var mayHaveOldData = copies.Any(copy => !copy.IsActive) && node.Description.Volumes?.Find(name) is not null;
        return isNameOfOldCopy || mayHaveOldData
            ? volume with { Id = FreshCopyIds.From(state, volume.Id), EngineName = $"{name}-{volume.Id[..8]}" }
            : volume;
    }

    /// <summary>IDs derive from the task, so they can collide if a cluster restore places the task again.</summary>
    private Volume WithUnusedId(ServiceTask task, string name, Node node)
    {
        var volume = changeSet.New(name, node, task.Key);
        while (changeSet.CopiesOf(name).Any(copy => HasSameSuffix(copy.Id) || HasSameSuffix(copy.StoredDataId)))
            volume = changeSet.New(name, node, volume.Id);
        return volume;

        bool HasSameSuffix(string id) => id.StartsWith(volume.Id[..8], StringComparison.Ordinal);
    }

    /// <summary>A failover reuses the node's old copy, as Swarm mode does; otherwise copies would pile up. It skips a
    /// copy that is being removed, is locked, or was left half written by a move or restore.</summary>
    private Volume FailoverCopy(ServiceTask task, string name, Node node)
    {
        var stale = changeSet.CopiesOf(name)
            .Where(copy => copy.NodeId == node.Id && copy is { RemovalId: "", IsIncomplete: false, Lock: null })
            .MaxBy(copy => copy.Meta.CreatedAt);
        if (stale is null)
            return NewCopy(task, name, node);
        // The reused data is outdated, so it gets a new data ID, and backups treat it as different data.
        var dataId = WithUnusedId(task, name, node).Id;
        // Clearing IsCreated lets the agent create the Docker volume again if it is gone.
        return stale with { IsStale = false, IsPerNode = true, IsCreated = false, Slots = [], StoredDataId = dataId };
    }
}
