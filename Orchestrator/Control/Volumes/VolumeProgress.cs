using Orchestrator.Control.StoredData;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Updates <see cref="Volume"/> records from task statuses. Each record is one node's copy of a named volume,
/// and its <c>Slots</c> name the replicas whose data it holds, such as <c>db.1</c>. The update is part of the
/// transaction that stores the statuses, as an ended task may be deleted before a controller sees it. Pure.</summary>
public static class VolumeProgress
{
    /// <param name="tasks">the reported tasks with their new statuses, by ID; evicted tasks are added</param>
    public static IEnumerable<Change> After(
        StateSnapshot state, SortedDictionary<string, ServiceTask> tasks, DateTimeOffset now)
    {
        var (volumes, reported) = (new VolumeChangeSet(state, now), tasks.Values.ToList());
        var endedNow = new HashSet<TaskId>();
        foreach (var task in reported)
            foreach (var mount in VolumeMounts.Of(state, task))
                ApplyStatus(state, volumes, task, mount, endedNow);
        // A backup, restore or move locks a volume and suspends its tasks. If a node resumes one of them early, the
        // data may have changed, so the lock is marked as broken.
        var resumed = reported.Where(Suspensions.HasResumed);
        foreach (var copy in resumed.SelectMany(task => Suspensions.CopiesOf(state, task)))
            if (volumes.ActiveOn(copy.Name, copy.NodeId) is { Lock: { StopsTasks: true, IsBroken: false } held } locked)
                volumes.Put(locked with { Lock = held with { IsBroken = true } });
        RevealedDatabases.SplitCopies(state, volumes, tasks, now);
        new ImageVolumeReports(state, volumes, tasks, now).Apply();
        // Until host paths have records, both are stored in one row, and the path's change must not be lost.
        var ofPaths = PathProgress.After(state, reported, now)
            .UnionBy(PlacementRecords.AfterStatuses(state, reported, now), change => (change.Table, change.Key));
        return volumes.Changes.Concat(ofPaths);
    }

    /// <param name="endedNow">collects tasks that were rejected or shut down, which the state does not show yet</param>
    private static void ApplyStatus(
        StateSnapshot state, VolumeChangeSet volumes, ServiceTask task, VolumeMount mount, HashSet<TaskId> endedNow)
    {
        var hasStarted = VolumeMounts.HasRun(task) && task.IsDesiredToRun();
        if (volumes.ActiveOn(mount.Name, task.NodeId!.Value) is not { } copy)
        {
            // The task was placed just before the cluster began to track volumes, so its copy is recorded now.
            // A copy that is stale or being removed, on any node, shows that the volume is tracked already.
            if (hasStarted && volumes.CopiesOf(mount.Name).All(other => other.IsActive)
                && VolumeAdoption.RecordFor(state, volumes, task, mount) is { } adopted)
                volumes.Put(adopted);
            return;
        }
        if (!copy.IsCreated && HasCreatedContainer(task)) // Docker creates the volume with the container
            copy = volumes.Put(copy with { IsCreated = true });
        // A copy that was deleted before its node listed it is never listed. Only a waiting task's error shows that.
        if (task.Status.Details.DeletedVolume == copy.EngineName && VolumeUsers.AwaitsListing(copy))
            copy = volumes.Put(copy with { IsLabelled = true, IsUnlisted = false });
        if (hasStarted && VolumeMounts.SlotOf(state, task) is { } replica && !copy.Slots.Contains(replica))
            CompleteFailover(state, volumes, copy, replica);
        var mustKeepRecord = copy.IsCreated || DumpLoads.IsLoading(copy); // it has data, or a restore is loading some
        if (mustKeepRecord || !IsRejectedOrShutDown(task))
            return;
        // Delete the record if all its tasks ended without creating the volume, as after a failed image pull.
        // The record would otherwise pin the service to this node, although the node has no data.
        endedNow.Add(task.Id);
        if (VolumeMounts.TasksOn(state, copy).All(t => endedNow.Contains(t.Id) || IsRejectedOrShutDown(t)))
            volumes.Delete(copy);
    }

    internal static bool HasCreatedContainer(ServiceTask task) => task.Status.Container is not null
        || VolumeMounts.HasRun(task) || task.Status.Containers.Any(container => container.ContainerId.Length > 0);

    internal static bool IsRejectedOrShutDown(ServiceTask task) =>
        task.Status.State is TaskState.Rejected or TaskState.Shutdown;

    /// <summary>Reassigns a replica to the copy on its new node. This waits until the replica has started there,
    /// because the old node may return before that.</summary>
    private static void CompleteFailover(StateSnapshot state, VolumeChangeSet volumes, Volume target, string replica)
    {
        if (volumes.OfSlot(target.Name, replica) is { } source)
        {
            // A volume has either one bound copy, which all its tasks mount, or independent per-node copies.
            // A bound copy hands that role to the target once no replica of an existing service remains on it.
            var remaining = source.Slots.Remove(replica);
            if (source.IsBound && remaining.All(other => state.ServiceOfSlot(source, other) is null))
            {
                volumes.Put(source.AsStale());
                target = target with { IsPerNode = false };
            }
            else
                volumes.Put(source with { Slots = remaining });
        }
        volumes.Put(target with { Slots = target.Slots.Add(replica) });
    }
}
