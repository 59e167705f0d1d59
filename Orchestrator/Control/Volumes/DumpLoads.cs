using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Controls the tasks of a volume while a restore loads a database dump into it. The database then runs on a
/// new copy (a Docker volume on one node), in an isolated task, which gets no traffic. Pure.</summary>
/// <remarks><see cref="DumpCutover"/> switches between the copies.</remarks>
public static class DumpLoads
{
    public static bool IsLoading(Volume copy) => copy is { IsActive: true, Lock.IsLoading: true };

    /// <summary>Whether the task's host ports are unpublished while it is isolated. This is possible only for a
    /// container, because a task that runs as a host process binds its ports itself.</summary>
    public static bool HasUnpublishedHostPorts(StateSnapshot state, ServiceTask task) => task.IsIsolated
        && state.Node(task.NodeId!.Value) is { Description.RunsContainers: true }
        && (state.SpecOf(task).Endpoint?.Ports ?? []).Any(port => port.Mode == PublishMode.Host);

    /// <summary>The host paths and volumes that an isolated task mounts read-only, contrary to its spec.</summary>
    public static string[] ReadOnlyPathsOf(StateSnapshot state, ServiceTask task) => !task.IsIsolated ? [] :
    [
        .. state.VolumesOn(task.NodeId!.Value)
            .Where(copy => IsLoading(copy) && VolumeMounts.CanWrite(state, task, copy))
            .SelectMany(copy =>
                state.All(StoredKinds.BackupRuns).GetValueOrDefault(copy.Lock!.Operation)?.ReadOnlyPaths ?? []),
    ];

    /// <summary>The isolated tasks that mount the copy, except those that have ended or are being replaced.</summary>
    public static IEnumerable<ServiceTask> IsolatedUsersOf(StateSnapshot state, Volume copy) =>
        VolumeLocks.UsersOf(state, copy).Where(task => task.IsIsolated && Suspensions.KeepsSlot(task));

    /// <summary>The loading copy that the task must wait for, or null. Isolation only blocks traffic, so jobs, tasks
    /// that mount the copy read-only and dependent services must not start during a load.</summary>
    internal static Volume? LoadAwaitedBy(
        StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task, ImmutableArray<VolumeMount> mounts)
    {
        var loading = mounts.Select(mount => changeSet.CopiesOf(mount.Name).FirstOrDefault(IsLoading)).OfType<Volume>();
        return loading.FirstOrDefault(copy => task.IsOfJob() || !VolumeMounts.CanWrite(state, task, copy))
            ?? LoadingCopyOfDependency(state, changeSet, task);
    }

    /// <summary>Checks the volumes of the services whose network or volumes the task shares.</summary>
    private static Volume? LoadingCopyOfDependency(StateSnapshot state, VolumeChangeSet changeSet, ServiceTask task)
    {
        if (state.Volumes.IsEmpty)
            return null;
        var spec = state.SpecOf(task);
        var slot = Math.Max(1, task.Slot); // the task of a global service has slot 0
        foreach (var dependency in Dependencies.Of(spec))
        {
            if (state.In(spec.Namespace).ResolveService(dependency.Service) is not { } source)
                continue;
            var copies = VolumeMounts.WithPaths(state, source.Spec, source.Id, slot)
                .SelectMany(mount => changeSet.CopiesOf(mount.Name));
            if (copies.FirstOrDefault(IsLoading) is { } copy)
                return copy;
        }
        return null;
    }

    /// <summary>Lets the tasks that wait for no other load receive traffic.</summary>
    /// <param name="loaded">the copies of one load, beginning with that of the restored volume</param>
    internal static IEnumerable<Change> EndIsolation(StateSnapshot state, Volume[] loaded, DateTimeOffset now)
    {
        var others = state.VolumesOn(loaded[0].NodeId).Where(IsLoading)
            .ExceptBy(loaded.Select(copy => copy.Key), copy => copy.Key).ToArray();
        var waiting = others.SelectMany(copy => IsolatedUsersOf(state, copy)).Select(task => task.Id).ToHashSet();
        // Without these version checks, two loads that finish concurrently would both leave a shared task isolated.
        foreach (var other in others)
            yield return Change.Precondition(other);
        var ignoringBudgets = StopPermit.Unconditional(StopCause.VolumeCutover, now);
        var isolated = loaded.SelectMany(copy => IsolatedUsersOf(state, copy)).DistinctBy(task => task.Id);
        foreach (var task in isolated.Where(task => !waiting.Contains(task.Id)))
            yield return Change.Update(NeedsNewContainer(task)
                ? ignoringBudgets.Evict(task, $"volume {loaded[0].DisplayName} is restored")
                : task with { IsIsolated = false, Meta = task.Meta.Touched(now) });

        bool NeedsNewContainer(ServiceTask task) =>
            HasUnpublishedHostPorts(state, task) || ReadOnlyPathsOf(state, task).Length > 0;
    }

    /// <summary>After a failed load, the tasks must start again on the earlier copies.</summary>
    internal static IEnumerable<Change> EvictIsolated(StateSnapshot state, Volume[] copies, DateTimeOffset now)
    {
        var permit = StopPermit.Unconditional(StopCause.OutdatedCopy, now);
        var evicted =
            from copy in copies
            from task in IsolatedUsersOf(state, copy)
            select permit.Evict(task, $"the restore of volume {copy.DisplayName} failed");
        return evicted.DistinctBy(task => task.Id).Select(Change.Update);
    }
}
