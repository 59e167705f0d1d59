using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>
/// Updates volume records from task statuses, in the transaction that stores the statuses: an ended task may be deleted
/// before a controller sees it. Each record is a "copy", the local volume of that name on one node. Pure.
/// </summary>
public static class VolumeProgress
{
    /// <param name="reported">tasks with their new statuses</param>
    public static IEnumerable<Change> After(StateSnapshot state, IEnumerable<ServiceTask> reported, DateTimeOffset now)
    {
        if (state.Format < Formats.Volumes)
            return [];
        var draft = new VolumeDraft(state, now);
        var neverCreated = new HashSet<TaskId>();
        foreach (var task in reported)
            foreach (var mount in VolumeMounts.Of(state, task))
                ApplyStatus(state, draft, task, mount, neverCreated);
        // A backup, restore or move stops the tasks and locks the copy (Hold). A task that resumes breaks the lock.
        foreach (var copy in reported.Where(Suspensions.HasResumed).SelectMany(t => Suspensions.CopiesOf(state, t)))
            if (draft.ActiveOn(copy.Name, copy.NodeId) is { Hold: { StopsTasks: true, IsBroken: false } hold } held)
                draft.Put(held with { Hold = hold with { IsBroken = true } });
        return draft.Changes.Concat(PlacementRecords.AfterStatuses(state, reported, now));
    }

    /// <param name="neverCreated">collects the tasks that have ended without creating their volume</param>
    private static void ApplyStatus(
        StateSnapshot state, VolumeDraft draft, ServiceTask task, VolumeMount mount, HashSet<TaskId> neverCreated)
    {
        var hasStarted = VolumeMounts.HasRun(task) && task.Desired <= TaskState.Complete;
        if (draft.ActiveOn(mount.Name, task.NodeId!.Value) is not { } volume)
        {
            // The task was placed just before the cluster began to track volumes, so the record is created now.
            if (hasStarted && draft.CopiesOf(mount.Name).All(copy => copy.IsActive))
                VolumeAdoption.Adopt(state, draft, task, mount);
            return;
        }
        if (!volume.IsCreated && HasCreatedContainer(task))
            volume = draft.Put(volume with { IsCreated = true });
        if (hasStarted && VolumeMounts.SlotOf(state, task) is { } slot && !volume.Slots.Contains(slot))
            CompleteFailover(state, draft, volume, slot);
        if (volume.IsCreated || DumpLoads.IsLoading(volume) || !IsRejectedOrShutDown(task))
            return;
        // Forget a volume that was never created, or a first task with a wrong image would pin its service here.
        neverCreated.Add(task.Id);
        if (VolumeMounts.TasksOn(state, volume).All(t => neverCreated.Contains(t.Id) || IsRejectedOrShutDown(t)))
            draft.Delete(volume);
    }

    private static bool HasCreatedContainer(ServiceTask task) => task.Status.Container is not null
        || VolumeMounts.HasRun(task) || task.Status.Containers.Any(container => container.ContainerId.Length > 0);

    private static bool IsRejectedOrShutDown(ServiceTask task) =>
        task.Status.State is TaskState.Rejected or TaskState.Shutdown;

    /// <summary>Moves a slot (replica), such as <c>db.1</c>, once it runs: until then its node may return.</summary>
    private static void CompleteFailover(StateSnapshot state, VolumeDraft draft, Volume target, string slot)
    {
        if (draft.OfSlot(target.Name, slot) is { } source)
        {
            var remaining = source.Slots.Remove(slot);
            // A copy that all tasks share (IsBound) becomes stale unless a slot of an existing service still uses it.
            var isReplaced = source.IsBound && !remaining.Any(other => HasService(state.In(source.Namespace), other));
            draft.Put(source with { Slots = isReplaced ? [] : remaining, IsStale = isReplaced });
            target = target with { IsPerNode = target.IsPerNode && !isReplaced };
        }
        draft.Put(target with { Slots = target.Slots.Add(slot) });
    }

    private static bool HasService(StateSnapshot state, string slot) =>
        state.ServiceNamed(slot[..slot.LastIndexOf('.')]) is not null;
}
