using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Turns the image volumes in task statuses into <see cref="KeptVolumes"/>. A task may have been placed before
/// its predecessor's first write was reported. Such a task is evicted, so that its replacement mounts the data. Files
/// are never merged: if two tasks of a replica have written, the later volume is kept as a stale copy. Pure.</summary>
/// <param name="tasks">the reported tasks with their new statuses, by ID; evictions are added to them</param>
internal sealed class ImageVolumeReports(
    StateSnapshot state, VolumeChangeSet volumes, SortedDictionary<string, ServiceTask> tasks, DateTimeOffset now)
{
    public void Apply()
    {
        // A predecessor comes first, because its data has priority.
        var reported = tasks.Values.Where(task => !task.Status.Volumes.IsEmpty || HasKeptVolume(task));
        foreach (var task in reported.OrderBy(task => task.Meta.CreatedAt).ToList())
        {
            if (state.Node(task.NodeId) is not { } node)
                continue;
            var applies = KeptVolumes.ApplyTo(state, state.SpecOf(task));
            if (applies)
            {
                EvictIfMisplaced(task);
                NoteDeleted(task);
                CompleteFailover(task);
            }
            foreach (var volume in task.Status.Volumes)
                Apply(tasks[task.Key], volume, node, applies);
        }
    }

    private bool HasKeptVolume(ServiceTask task) =>
        !state.Volumes.IsEmpty && FeatureIndex.ImageVolumesOf(state, state.SpecOf(task), task.Slot).Any();

    private static bool IsCurrent(ServiceTask task) => task.IsDesiredToRun()
        && task.Eviction is not { IsGraceful: false } && task.Status.State is TaskState.Starting or TaskState.Running;

    /// <summary>A task that was created and placed while a copy was being recorded has not seen that copy.</summary>
    private void EvictIfMisplaced(ServiceTask task)
    {
        if (task is not { PinnedNode: null, Status.State: <= TaskState.Ready, Eviction: null } || !task.IsDesiredToRun()
            || state.Service(task.ServiceId) is not { } service)
            return;
        if (KeptVolumes.Of(state, state.SpecOf(task), task.Slot).FirstOrDefault(IsNeededElsewhere) is { } missed)
            Evict(task, missed);

        bool IsNeededElsewhere(Volume copy) =>
            copy.NodeId != task.NodeId && !KeptVolumes.MayLeaveBehind(state, service, copy);
    }

    /// <summary>An anonymous volume counts as missing only once its node should list it. One that was deleted before it
    /// got its identity is never listed, so only the error of a waiting task shows that it is gone.</summary>
    private void NoteDeleted(ServiceTask task)
    {
        var deleted = task.Status.Details.DeletedVolume;
        foreach (var stored in VolumeInventory.IsAnonymous(deleted) ? KeptVolumes.Of(state, task) : [])
            if (volumes.ActiveOn(stored.Name, stored.NodeId) is { IsLabelled: false } copy
                && copy.EngineName == deleted)
                volumes.Put(copy with { IsLabelled = true });
    }

    /// <summary>A copy stays with its replica until that has started elsewhere, because its node may return.</summary>
    private void CompleteFailover(ServiceTask task)
    {
        if (task.PinnedNode is not null || !IsCurrent(task) || state.Service(task.ServiceId) is not { } service)
            return;
        foreach (var stored in KeptVolumes.Of(state, service.Spec, task.Slot))
        {
            if (stored.NodeId == task.NodeId || volumes.ActiveOn(stored.Name, stored.NodeId) is not { Lock: null } copy
                || !KeptVolumes.MayLeaveBehind(state, service, copy))
                continue;
            var isRequested = VolumeFailover.Of(state, service.Id) == FailoverPolicy.Always;
            volumes.Put(copy.AsStale() with { Warning = isRequested ? "" : LeftBehind(copy, task) });
            EvictReplica(task, copy, other => other.NodeId == copy.NodeId);
        }
    }

    private void Apply(ServiceTask task, ImageVolume volume, Node node, bool applies)
    {
        var spec = state.SpecOf(task);
        var owner = volume.OwnerIn(spec.Name, task.Slot);
        var name = EngineNames.Of(spec.Namespace, owner.VolumeName());
        var active = volumes.CopiesOf(name)
            .FirstOrDefault(copy => copy.IsActive && (task.PinnedNode is null || copy.NodeId == node.Id));
        var isRecorded = volumes.CopiesOf(name)
            .Any(copy => copy.NodeId == node.Id && copy.EngineName == volume.EngineName);
        if (!applies)
        {
            // The service has opted out, and this task has started without the data. It must not return to it later.
            if (active is { Owner: not null, Lock: null } && !isRecorded && IsCurrent(task))
                volumes.Put(active.AsStale());
            return;
        }
        // A restore of the volume or of the cluster has created the record.
        if (active is { Owner: null })
            active = volumes.Put(active with { Owner = owner });
        if (isRecorded)
        {
            if (active?.EngineName == volume.EngineName && !IsCurrent(task))
                EvictReplica(task, active, other => HasOwnVolumeAt(other, volume));
            return;
        }
        if (active is not null && IsCurrent(task))
            Evict(task, active);
        if (!volume.IsWritten)
            return;
        var copy = volumes.New(name, node, volume.EngineName) with
        {
            EngineName = volume.EngineName, Owner = owner, IsCreated = true, IsPerNode = task.PinnedNode is not null,
            Slots = VolumeMounts.SlotOf(state, task) is { } replica ? [replica] : [],
        };
        if (active is not null)
        {
            // After a cluster restore, the highest generation wins, so it must stay that of the active copy.
            volumes.PutKeepingGeneration(
                copy.AsStale().WithGeneration(active.Generation - 1) with { Warning = NotMerged(copy, task) });
            return;
        }
        // An older task keeps serving until this one has taken over, but not if this one is stopped instead.
        EvictReplica(task, volumes.Put(copy), other => other.Meta.CreatedAt >= task.Meta.CreatedAt
            || (!IsCurrent(task) && HasOwnVolumeAt(other, volume)));
    }

    private static bool HasOwnVolumeAt(ServiceTask task, ImageVolume volume) =>
        task.Status.Volumes.Any(own => own.Path == volume.Path && own.Container == volume.Container);

    /// <summary>Evicts other tasks of the replica, also in a later service of the same name. A task without a node is
    /// only written again, which rejects a concurrent placement that has not seen the copy.</summary>
    private void EvictReplica(ServiceTask reporter, Volume copy, Func<ServiceTask, bool> selects)
    {
        if (KeptVolumes.ServiceOf(state, copy) is not { } service)
            return;
        foreach (var stored in state.ActiveTasksOf(service.Id))
        {
            var other = tasks.GetValueOrDefault(stored.Key) ?? stored;
            if (other.SlotKey != reporter.SlotKey || other.Id == reporter.Id || !selects(other))
                continue;
            if (other.NodeId is null)
                tasks[other.Key] = other;
            else if (!other.Status.State.IsTerminal() && other.Eviction is not { IsGraceful: false })
                Evict(other, copy);
        }
    }

    private void Evict(ServiceTask task, Volume copy) => tasks[task.Key] =
        StopPermit.Unconditional(StopCause.OutdatedCopy, now).Evict(task, KeptVolumeEvictions.ReasonFor(copy.Owner!));

    private string LeftBehind(Volume copy, ServiceTask task) =>
        $"task {state.NameOf(task)} has started on node {state.Node(task.NodeId)!.Description.Hostname} without its "
        + $"data in {copy.Owner!.Path}, which is kept in volume {copy.DisplayName} on node {copy.Hostname}";

    private string NotMerged(Volume copy, ServiceTask task) =>
        $"two tasks of {state.NameOf(task)} have written to {copy.Owner!.Path}. The data of task {task.Id} is not "
        + $"mounted, but is kept in volume {copy.DisplayName} on node {copy.Hostname}";
}
