using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling.Locality;

/// <summary>Volume binding: after the scheduler has chosen a task's node, records which copy of a volume the task's
/// replica (slot) uses there. <see cref="VolumeCopyFinder"/> describes the kinds of copies.</summary>
internal sealed class VolumeBinder(StateSnapshot state, VolumeChangeSet changeSet, VolumeCopyFinder finder)
{
    /// <returns>the record to store; null if the volume is not on the node's disk</returns>
    public Volume? Bind(ServiceTask task, VolumeMount mount, Node node)
    {
        var volume = changeSet.ActiveOn(mount.Name, node.Id);
        if (volume is null && !mount.IsLocalOn(node))
            return null;
        if (VolumeMounts.SlotOf(state, task) is not { } slot) // a global task has no slot to record
            return changeSet.Put(volume ?? NewCopy(task, mount.Name, node));
        var policy = VolumeFailover.Of(state, task.ServiceId);
        var dataLocation = finder.Locate(task, mount, policy);
        if (!dataLocation.Nodes.IsEmpty && !dataLocation.IsOn(node.Id))
            volume = (volume ?? FailoverCopy(task, mount.Name, node)) with
            {
                Warning = $"task {slot}.{task.Id} fails over to node {node.Description.Hostname} without its data: "
                    + dataLocation,
            };
        return changeSet.Put(WithSlot(volume ?? NewCopy(task, mount.Name, node), slot, task, mount, policy));
    }

    /// <summary>Assigns the copy to the slot. The first copy in use becomes bound, unless each node gets one.</summary>
    private Volume WithSlot(Volume volume, string slot, ServiceTask task, VolumeMount mount, FailoverPolicy policy)
    {
        if (changeSet.OfSlot(mount.Name, slot) is not null)
            return volume;
        var becomesBound = !finder.UsesCopyPerNode(task, mount, policy)
            && !changeSet.CopiesOf(mount.Name).Any(copy => copy.IsBound || VolumeCopyFinder.IsUsedBySlots(copy));
        return volume with { Slots = volume.Slots.Add(slot), IsPerNode = volume.IsPerNode && !becomesBound };
    }

    /// <summary>Never reuses an old copy's Docker volume name, because a task must start empty after a reset.</summary>
    private Volume NewCopy(ServiceTask task, string name, Node node)
    {
        var copies = changeSet.CopiesOf(name);
        var volume = WithUnusedId(task, name, node) with { IsPerNode = true }; // WithSlot may make it bound
        var isTaken = copies.Any(copy => copy.NodeId == node.Id && copy.EngineName == name)
            || (copies.Any(copy => !copy.IsActive) && node.Description.Volumes?.Find(name) is not null);
        return isTaken ? volume with { EngineName = $"{name}-{volume.Id[..8]}" } : volume;
    }

    /// <summary>IDs derive from the task, so they can collide if a cluster restore places the task again.</summary>
    private Volume WithUnusedId(ServiceTask task, string name, Node node)
    {
        var volume = changeSet.New(name, node, task.Key);
        while (changeSet.CopiesOf(name).Any(copy => copy.Id == volume.Id || copy.StoredDataId == volume.Id))
            volume = changeSet.New(name, node, volume.Id);
        return volume;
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
        var clusterStoresDataIds = state.Format >= Formats.Pods; // the state format version that added the field
        var dataId = clusterStoresDataIds ? WithUnusedId(task, name, node).Id : "";
        return stale with { IsStale = false, IsPerNode = true, IsCreated = false, Slots = [], StoredDataId = dataId };
    }
}
