using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <summary>Restores a database dump into a new, empty copy (an instance on one node) of a volume. Only a running
/// database can load a dump, so its tasks switch from the earlier copy to the new one before the load. Pure.</summary>
/// <remarks>Tasks mount the active copy. A stale copy is kept, but not mounted. An isolated task gets no traffic.
///   After      New copy         Earlier copy    Tasks on the new copy
///   Begin      active, locked   stale, locked   isolated
///   Complete   active           stale           serving
///   Undo       deleted          active          evicted
/// Each copy has a generation, which rises when the copy becomes active or stale. Nodes store it beside the data, so
/// that managers restored from a backup can find the newest active copy. During a load, nodes keep the old generations,
/// because the load may still be undone.</remarks>
public static class DumpLoads
{
    /// <param name="target">the new copy, from <see cref="VolumeCutover.Begin"/></param>
    /// <param name="earlier">the copy to replace; null if the volume has no copy yet</param>
    /// <param name="isCreated">false if the Docker volume does not exist yet, so that the first task creates it</param>
    internal static void Begin(VolumeChangeSet changeSet, Volume target, Volume? earlier, bool isCreated)
    {
        var loadLock = target.Lock! with { IsLoading = true };
        var activated = VolumeCutover.Complete(changeSet, target, earlier is null ? [] : [earlier]);
        var relocked = activated with { Lock = loadLock }; // the cutover has unlocked both copies
        changeSet.Put(relocked with { IsCreated = isCreated, IsLabelled = isCreated }); // labels are set at creation
        // The cutover raised the earlier copy's generation. Keep the old one, or it would look newer after an undo.
        if (earlier is not null)
            PutWithGeneration(changeSet, AsStale(earlier) with { Lock = loadLock }, earlier.Generation);
    }

    /// <summary>Raises both generations, so that the nodes record the switch. The loaded copy's is higher.</summary>
    /// <returns>changes for the transaction that releases the locks</returns>
    internal static IEnumerable<Change> Complete(
        StateSnapshot state, VolumeChangeSet changeSet, Volume loaded, DateTimeOffset now)
    {
        if (EarlierCopyOf(changeSet, loaded) is { } earlier)
            changeSet.Put(changeSet.WithNextGeneration(earlier));
        changeSet.Put(changeSet.WithNextGeneration(loaded));
        return EndIsolation(state, loaded, now);
    }

    /// <returns>changes to commit in one transaction with the change set</returns>
    internal static IEnumerable<Change> Undo(
        StateSnapshot state, VolumeChangeSet changeSet, Volume loading, DateTimeOffset now)
    {
        VolumeLocks.Release(changeSet, AsIncomplete(loading)); // releasing an incomplete copy deletes it
        if (EarlierCopyOf(changeSet, loading) is { } earlier)
            changeSet.PutKeepingGeneration(Reactivated(earlier, loading));
        return EvictIsolated(state, [loading], now);
    }

    /// <summary>Rolls back unfinished loads after the cluster state was restored from a backup. A load may have
    /// succeeded since, so both copies get the lowest generation, 1: any generation that a node reports wins.</summary>
    public static IEnumerable<Change> UndoUnfinished(StateSnapshot state)
    {
        var loading = state.Volumes.Values.Where(IsLoading).ToArray();
        if (loading.Length == 0)
            return [];
        var now = loading.Max(copy => copy.Meta.UpdatedAt);
        var changeSet = new VolumeChangeSet(state, now);
        foreach (var copy in loading)
        {
            PutWithGeneration(changeSet, AsIncomplete(copy) with { Lock = null }, generation: 1);
            if (EarlierCopyOf(changeSet, copy) is { } earlier)
                PutWithGeneration(changeSet, Reactivated(earlier, copy), generation: 1);
        }
        return changeSet.Changes.Concat(EvictIsolated(state, loading, now));
    }

    private static Volume AsStale(Volume copy) => copy with { IsStale = true, Slots = [] }; // serves no replicas

    private static Volume AsIncomplete(Volume copy) => AsStale(copy) with { IsIncomplete = true };

    private static Volume Reactivated(Volume earlier, Volume failed) =>
        earlier with { IsStale = false, Slots = failed.Slots, Lock = null };

    private static void PutWithGeneration(VolumeChangeSet changeSet, Volume copy, long generation) =>
        changeSet.PutKeepingGeneration(copy with { StoredGeneration = generation });

    public static bool IsLoading(Volume copy) => copy is { IsActive: true, Lock.IsLoading: true };

    /// <summary>Whether the task's host ports are unpublished while it is isolated. This is possible only for a
    /// container, because a task that runs as a host process binds its ports itself.</summary>
    public static bool HasUnpublishedHostPorts(StateSnapshot state, ServiceTask task) => task.IsIsolated
        && state.Node(task.NodeId!.Value) is { Description.RunsContainers: true }
        && (state.SpecOf(task).Endpoint?.Ports ?? []).Any(port => port.Mode == PublishMode.Host);

    /// <summary>The isolated tasks that mount the copy, except those that have ended or are being replaced.</summary>
    public static IEnumerable<ServiceTask> IsolatedUsersOf(StateSnapshot state, Volume copy) =>
        VolumeLocks.UsersOf(state, copy).Where(task => task.IsIsolated && Suspensions.KeepsSlot(task));

    /// <summary>The loading copy that the task must wait for, or null. Isolation only blocks traffic, so jobs, tasks
    /// that mount the copy read-only and dependent services must not start during a load.</summary>
    internal static Volume? LoadAwaitedBy(
        StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task, ImmutableArray<VolumeMount> mounts)
    {
        var isJob = task.Run > 0; // only a job's tasks have a run number
        var loading = mounts.Select(mount => changeSet.CopiesOf(mount.Name).FirstOrDefault(IsLoading)).OfType<Volume>();
        return loading.FirstOrDefault(copy => isJob || !IsWritable(copy, mounts))
            ?? LoadingCopyOfDependency(state, changeSet, task);
    }

    private static Volume? LoadingCopyOfDependency(StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        foreach (var dependency in state.Volumes.IsEmpty ? [] : Dependencies.Of(spec)) // shared networks and volumes
            if (state.In(spec.Namespace).ResolveService(dependency.Service) is { } source
                && VolumeMounts.Of(source.Spec, source.Id, Math.Max(1, task.Slot))
                    .SelectMany(mount => changeSet.CopiesOf(mount.Name)).FirstOrDefault(IsLoading) is { } copy)
                return copy;
        return null;
    }

    public static bool IsWritable(Volume copy, ImmutableArray<VolumeMount> mounts) =>
        mounts.Any(mount => mount.Name == copy.Name && !mount.Mount.ReadOnly);

    /// <summary>Lets the tasks that wait for no other load receive traffic.</summary>
    private static IEnumerable<Change> EndIsolation(StateSnapshot state, Volume loaded, DateTimeOffset now)
    {
        var others = state.VolumesOn(loaded.NodeId).Where(copy => IsLoading(copy) && copy.Key != loaded.Key).ToArray();
        var waiting = others.SelectMany(copy => IsolatedUsersOf(state, copy)).Select(task => task.Id).ToHashSet();
        // Without these version checks, two loads that finish concurrently would both leave a shared task isolated.
        foreach (var other in others)
            yield return Change.Precondition(other);
        var ignoringBudgets = StopPermit.Unconditional(state, StopCause.VolumeCutover, now);
        foreach (var task in IsolatedUsersOf(state, loaded).Where(task => !waiting.Contains(task.Id)))
            yield return Change.Update(HasUnpublishedHostPorts(state, task) // only a new task can publish them
                ? ignoringBudgets.Evict(task, $"volume {loaded.DisplayName} is restored")
                : task with { IsIsolated = false, Meta = task.Meta.Touched(now) });
    }

    private static Volume? EarlierCopyOf(VolumeChangeSet changeSet, Volume loading) =>
        changeSet.CopiesOf(loading.Name).FirstOrDefault(copy => copy is { IsStale: true, Lock.IsLoading: true });

    private static IEnumerable<Change> EvictIsolated(StateSnapshot state, Volume[] copies, DateTimeOffset now) => copies
        .SelectMany(copy => IsolatedUsersOf(state, copy), (copy, task) =>
            StopPermit.Unconditional(state, StopCause.OutdatedCopy, now)
                .Evict(task, $"the restore of volume {copy.DisplayName} failed"))
        .DistinctBy(task => task.Id).Select(Change.Update);
}
