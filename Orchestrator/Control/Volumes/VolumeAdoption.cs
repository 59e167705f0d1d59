using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Creates records for the volumes that were in use before the cluster tracked volumes. Each record describes a copy:
/// the data of a named volume on one node. A bound copy pins all tasks that mount the name to its node, like a local
/// PersistentVolume. A stale copy is kept, but no task uses it. Pure.
/// </summary>
public static class VolumeAdoption
{
    /// <summary>Each replica keeps the copy on the node where it last ran. Copies on earlier nodes are stale.</summary>
    public static IEnumerable<Change> Of(StateSnapshot state, DateTimeOffset now)
    {
        var draft = new VolumeDraft(state, now);
        var uses = (
            from task in state.Tasks.Values
            where VolumeMounts.HasRun(task) && state.Service(task.ServiceId) is not null
            from mount in VolumeMounts.Of(state, task)
            // A slot's first task selects its node, so prefer tasks that should still run, and then the newest.
            orderby task.Desired <= TaskState.Complete descending, task.Meta.CreatedAt descending
            select (task, mount)).ToArray();
        foreach (var (task, mount) in uses)
            Adopt(state, draft, task, mount);
        foreach (var (task, mount) in uses)
        {
            if (state.Node(task.NodeId!.Value) is not { } node)
                continue;
            var copies = draft.CopiesOf(mount.Name);
            if (copies.Any(copy => copy.IsBound) && copies.All(copy => copy.NodeId != node.Id))
                draft.Put(draft.New(mount.Name, node, task.Key) with { IsCreated = true, IsStale = true });
        }
        var newestFirst = state.Tasks.Values.OrderByDescending(task => task.Meta.CreatedAt);
        return draft.Changes.Concat(PlacementRecords.AfterStatuses(state, newestFirst, now));
    }

    /// <summary>Records the copy on the task's node, unless its slot (replica number) has one already.</summary>
    internal static void Adopt(StateSnapshot state, VolumeDraft draft, ServiceTask task, VolumeMount mount)
    {
        var slot = VolumeMounts.SlotOf(state, task);
        if (state.Node(task.NodeId!.Value) is not { } node || state.Service(task.ServiceId) is not { } service
            || !mount.IsLocalOn(node) || (slot is not null && draft.OfSlot(mount.Name, slot) is not null))
            return;
        var volume = draft.ActiveOn(mount.Name, node.Id) ?? draft.New(mount.Name, node, task.Key) with
        {
            IsCreated = true,
            IsPerNode = VolumeMounts.IsSharedByReplicas(service.Spec, mount.Mount)
                || draft.CopiesOf(mount.Name).Any(copy => copy.IsBound),
        };
        draft.Put(slot is null ? volume : volume with { Slots = volume.Slots.Add(slot) });
    }
}
