using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Updates the record of a node's copy of a volume when tasks report their statuses. The update is part of the
/// transaction that stores the statuses, as an ended task may be deleted before a controller sees it. Pure.</summary>
public static class VolumeProgress
{
    /// <param name="reported">tasks with their new statuses</param>
    public static IEnumerable<Change> After(StateSnapshot state, IEnumerable<ServiceTask> reported, DateTimeOffset now)
    {
        if (state.Format < Formats.Volumes)
            return [];
        var changeSet = new VolumeChangeSet(state, now);
        var neverCreated = new HashSet<TaskId>();
        foreach (var task in reported)
            foreach (var mount in VolumeMounts.Of(state, task))
                ApplyStatus(state, changeSet, task, mount, neverCreated);
        // A backup, restore or move locks a volume and stops its tasks. The lock is broken if one of them resumes.
        var resumed = reported.Where(Suspensions.HasResumed);
        foreach (var copy in resumed.SelectMany(task => Suspensions.CopiesOf(state, task)))
            if (changeSet.ActiveOn(copy.Name, copy.NodeId)
                is { Lock: { StopsTasks: true, IsBroken: false } volumeLock } locked)
                changeSet.Put(locked with { Lock = volumeLock with { IsBroken = true } });
        return changeSet.Changes.Concat(PlacementRecords.AfterStatuses(state, reported, now));
    }

    /// <param name="neverCreated">collects the tasks that have ended without creating their volume</param>
    private static void ApplyStatus(
        StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task, VolumeMount mount, HashSet<TaskId> neverCreated)
    {
        var hasStarted = VolumeMounts.HasRun(task) && task.Desired <= TaskState.Complete;
        if (changeSet.ActiveOn(mount.Name, task.NodeId!.Value) is not { } volume)
        {
            // The task was placed just before the cluster began to track volumes, so the record is created now.
            if (hasStarted && changeSet.CopiesOf(mount.Name).All(copy => copy.IsActive))
                VolumeAdoption.Adopt(state, changeSet, task, mount);
            return;
        }
        if (!volume.IsCreated && HasCreatedContainer(task))
            volume = changeSet.Put(volume with { IsCreated = true });
        if (hasStarted && VolumeMounts.SlotOf(state, task) is { } slot && !volume.Slots.Contains(slot))
            CompleteFailover(state, changeSet, volume, slot);
        if (volume.IsCreated || DumpLoads.IsLoading(volume) || !IsRejectedOrShutDown(task))
            return;
        // Delete the record of a volume that was never created. Otherwise a wrong image would pin the service here.
        neverCreated.Add(task.Id);
        if (VolumeMounts.TasksOn(state, volume).All(t => neverCreated.Contains(t.Id) || IsRejectedOrShutDown(t)))
            changeSet.Delete(volume);
    }

    private static bool HasCreatedContainer(ServiceTask task) => task.Status.Container is not null
        || VolumeMounts.HasRun(task) || task.Status.Containers.Any(container => container.ContainerId.Length > 0);

    private static bool IsRejectedOrShutDown(ServiceTask task) =>
        task.Status.State is TaskState.Rejected or TaskState.Shutdown;

    /// <summary>Reassigns a replica, such as <c>db.1</c>, to the volume on its new node. This waits until the replica
    /// has started there, because the old node may return before that.</summary>
    private static void CompleteFailover(StateSnapshot state, VolumeChangeSet changeSet, Volume target, string slot)
    {
        if (changeSet.OfSlot(target.Name, slot) is { } source)
        {
            var remaining = source.Slots.Remove(slot);
            // If all tasks shared the old volume, it becomes stale once no replica of an existing service uses it.
            var isReplaced = source.IsBound && !remaining.Any(other => HasService(state.In(source.Namespace), other));
            changeSet.Put(source with { Slots = isReplaced ? [] : remaining, IsStale = isReplaced });
            target = target with { IsPerNode = target.IsPerNode && !isReplaced };
        }
        changeSet.Put(target with { Slots = target.Slots.Add(slot) });
    }

    private static bool HasService(StateSnapshot state, string slot) =>
        state.ServiceNamed(slot[..slot.LastIndexOf('.')]) is not null;
}
