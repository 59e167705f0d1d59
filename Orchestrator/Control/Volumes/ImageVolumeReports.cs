using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Volumes;

/// <summary>Turns the image volumes in task statuses into <see cref="KeptVolumes"/>: at their first write, or at once
/// for a database, a stated backing or a backup policy of their own. A task may have been placed before its
/// predecessor's first write was reported. Such a task is evicted, so that its replacement mounts the data. Files are
/// never merged: if two tasks of a replica have written, the later volume is kept as a stale copy. Pure.</summary>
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
            EvictIfMisplaced(task);
            CompleteFailover(task);
            foreach (var volume in task.Status.Volumes)
                Apply(tasks[task.Key], volume, node);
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
        if (FeatureIndex.ImageVolumesOf(state, service.Spec, task.Slot).FirstOrDefault(IsNeededElsewhere) is { } missed)
            Evict(task, missed);

        bool IsNeededElsewhere(Volume copy) => copy.NodeId != task.NodeId && KeptVolumes.Keeps(state, task, copy.Owner!)
            && !KeptVolumes.MayLeaveBehind(state, service, copy);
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
            var isRequested = KeptVolumes.OnLoss(state, service, copy).OnLoss == FailoverPolicy.Always;
            volumes.Put(copy.AsStale() with { Warning = isRequested ? "" : LeftBehind(copy, task) });
            EvictReplica(task, copy, other => other.NodeId == copy.NodeId);
        }
    }

    private void Apply(ServiceTask task, ImageVolume volume, Node node)
    {
        var spec = state.SpecOf(task);
        if (OwnerOf(task, volume) is not { } owner)
            return;
        var isStated = ImageVolumes.MountAt(KeptVolumes.ContainerOf(spec.Template, owner)!, owner.Path) is not null;
        var name = EngineNames.Of(spec.Namespace, owner.VolumeName());
        var active = volumes.CopiesOf(name)
            .FirstOrDefault(copy => copy.IsActive && (task.PinnedNode is null || copy.NodeId == node.Id));
        var isRecorded = volumes.CopiesOf(name)
            .Any(copy => copy.NodeId == node.Id && copy.EngineName == volume.EngineName);
        if (!KeptVolumes.Keeps(state, task, active?.Owner ?? owner))
        {
            // The service has opted out, and this task has started without the data. It must not return to it later.
            // A stated volume only covers the data until a rollback, unless it would be kept by default.
            if (active is { Owner: { } kept, Lock: null } && !isRecorded && IsCurrent(task)
                && (!isStated || kept.HasServerData))
                volumes.Put(active.AsStale());
            return;
        }
        // A restore of the volume or of the cluster has created the record.
        if (active is { Owner: null })
            active = volumes.Put(active with { Owner = owner });
        if (isRecorded)
        {
            if (active?.EngineName != volume.EngineName)
                return;
            if (volume.HasImageFiles && !active.Owner!.HasImageFiles) // it was recorded before its first write
                volumes.Put(active with { Owner = active.Owner with { HasImageFiles = true } });
            if (!IsCurrent(task))
                EvictReplica(task, active, other => HasOwnVolumeAt(other, volume));
            return;
        }
        if (active is not null && IsCurrent(task))
            Evict(task, active);
        var mayHaveData = volume.IsWritten || (isStated && (IsCurrent(task) || VolumeMounts.HasRun(task)));
        if (!mayHaveData && (active is not null || !IsRecordedUnwritten(task, owner, name)))
            return;
        var copy = volumes.New(name, node, volume.EngineName) with
        {
            EngineName = volume.EngineName, Owner = owner, IsCreated = true, IsPerNode = task.PinnedNode is not null,
            Slots = VolumeMounts.SlotOf(state, task) is { } replica ? [replica] : [],
        };
        if (active is not null || IsOfFailedImage(task, owner))
        {
            // After a cluster restore, the highest generation wins, so it must stay that of the active copy.
            volumes.PutKeepingGeneration(copy.AsStale().WithGeneration((active ?? copy).Generation - 1) with
            {
                Warning = NotMounted(copy, task, isBeside: active is not null),
            });
            return;
        }
        // An older task keeps serving until this one has taken over, but not if this one is stopped instead.
        EvictReplica(task, volumes.Put(copy), other => other.Meta.CreatedAt >= task.Meta.CreatedAt
            || (!IsCurrent(task) && HasOwnVolumeAt(other, volume)));
    }

    /// <summary>An automatic rollback has begun, and the volume would hide the files of the earlier image.</summary>
    private bool IsOfFailedImage(ServiceTask task, ImageVolumeOwner owner) => owner.HasImageFiles
        && state.Service(task.ServiceId) is { } service && Revisions.WasRolledBack(service)
        && KeptVolumes.ShouldMatchImage(service.Spec, owner)
        && KeptVolumes.ImageOf(service.Spec, owner) != KeptVolumes.ImageOf(state.SpecOf(task), owner);

    /// <returns>null if the task has no such container</returns>
    private ImageVolumeOwner? OwnerOf(ServiceTask task, ImageVolume volume)
    {
        var owner = volume.OwnerIn(state.SpecOf(task).Name, task.Slot);
        if (KeptVolumes.ContainerOf(state.SpecOf(task).Template, owner) is not { } container)
            return null;
        return !state.AllowsNewFields() ? owner : owner with
        {
            MountAbove = ImageVolumes.MountAbove(container, owner.Path), Image = container.Image,
            ImageId = volume.ImageId,
            LacksServerData = owner is { IsDatabase: true, Container: "" }
                && task.Status.Claim is { Target.Length: > 0 } claim && claim.Target != owner.Path,
        };
    }

    /// <summary>An empty volume must not take the place of one to which a predecessor may still write.</summary>
    private bool IsRecordedUnwritten(ServiceTask task, ImageVolumeOwner owner, string name)
    {
        if (!task.IsDesiredToRun() || task.Status.State.IsTerminal() || task.Eviction is not null
            || state.Service(task.ServiceId) is not { } service)
            return false;
        var isStated = EffectiveValues.OfUnnamed(state, service, owner.Container, owner.Path).BackingRow
            == MountRow.Stated;
        return (owner.IsDatabase || isStated || KeptVolumes.HasOwnPolicy(state, name))
            && !state.TasksOf(task.ServiceId).Values.Select(stored => tasks.GetValueOrDefault(stored.Key) ?? stored)
                .Any(other => other.SlotKey == task.SlotKey && other.Meta.CreatedAt < task.Meta.CreatedAt
                    && other.Status.State is TaskState.Starting or TaskState.Running
                    && state.Node(other.NodeId) is { IsDown: false });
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

    private string NotMounted(Volume copy, ServiceTask task, bool isBeside) =>
        (isBeside ? $"two tasks of {state.NameOf(task)} have" : "an image that was rolled back has")
        + $" written to {copy.Owner!.Path}. The data of task {task.Id} is not "
        + $"mounted, but is kept in volume {copy.DisplayName} on node {copy.Hostname}";
}
