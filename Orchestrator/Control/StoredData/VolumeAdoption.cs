using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.StoredData;

/// <summary>Creates records for the volumes that were in use before the cluster tracked volumes. Each record describes
/// one node's copy of a volume. A copy is either bound, so that every task that mounts the volume must run on its node,
/// or one of several independent per-node copies. Pure.</summary>
public static class VolumeAdoption
{
    /// <summary>Each replica keeps the copy on the node where it last ran. Copies on its earlier nodes are recorded as
    /// stale: their data is kept, but no task mounts them.</summary>
    /// <remarks>No record stores a generation, because the time when its copy became active is unknown.</remarks>
    public static IEnumerable<Change> Of(StateSnapshot state, DateTimeOffset now)
    {
        var changeSet = new VolumeChangeSet(state, now);
        var uses = (
            from task in state.Tasks.Values
            where VolumeMounts.HasRun(task) && state.Service(task.ServiceId) is not null
            from mount in VolumeMounts.Of(state, task)
            // The first task in this order decides a replica's node: one that should still run, and then the newest.
            orderby task.IsDesiredToRun() descending, task.Meta.CreatedAt descending
            select (task, mount)).ToArray();
        foreach (var (task, mount) in uses)
            if (RecordFor(state, changeSet, task, mount) is { } record)
                changeSet.PutKeepingGeneration(record);
        // If a volume is bound to one node now, then any other node where its tasks have run has an outdated copy.
        foreach (var (task, mount) in uses)
        {
            if (state.Node(task.NodeId!.Value) is not { } node)
                continue;
            var copies = changeSet.CopiesOf(mount.Name);
            if (copies.Any(copy => copy.IsBound) && copies.All(copy => copy.NodeId != node.Id))
                changeSet.PutKeepingGeneration(
                    changeSet.New(mount.Name, node, task.Key) with { IsCreated = true, IsStale = true });
        }
        // Also record where each replica last ran, to locate data outside volumes, such as bind mounts.
        var newestFirst = state.Tasks.Values.OrderByDescending(task => task.Meta.CreatedAt);
        return changeSet.Changes.Concat(PlacementRecords.AfterStatuses(state, newestFirst, now));
    }

    /// <returns>the record of the copy on the task's node; null if the task's replica already has a copy</returns>
    internal static Volume? RecordFor(
        StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task, VolumeMount mount)
    {
        var slot = VolumeMounts.SlotOf(state, task);
        if (state.Node(task.NodeId!.Value) is not { } node || state.Service(task.ServiceId) is not { } service)
            return null;
        if (!mount.IsLocalOn(node) || (slot is not null && changeSet.OfSlot(mount.Name, slot) is not null))
            return null;
        var volume = changeSet.ActiveOn(mount.Name, node.Id) ?? changeSet.New(mount.Name, node, task.Key) with
        {
            IsCreated = true,
            // A volume can have only one bound copy.
            IsPerNode = VolumeMounts.IsSharedByReplicas(service.Spec, mount.Mount)
                || changeSet.CopiesOf(mount.Name).Any(copy => copy.IsBound),
        };
        return slot is null ? volume : volume with { Slots = volume.Slots.Add(slot) };
    }
}
