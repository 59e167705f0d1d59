using Orchestrator.Control.Safety;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Volumes;

/// <param name="Changes">to be committed together with the changes in the <see cref="VolumeChangeSet"/></param>
/// <param name="Waiting">why the tasks may not stop yet, in which case nothing was changed; otherwise null</param>
internal sealed record LockStopResult(ImmutableArray<Change> Changes, string? Waiting);

/// <summary>Locks a node's instance of a volume (a copy) for a backup, restore or move. Placing a task updates the same
/// record, so a placement and a lock cannot commit concurrently. A lock can stop a task by evicting it, or by
/// suspending it, which keeps its containers. Only an active copy can be mounted. Pure.</summary>
public static class VolumeLocks
{
    /// <returns>why no other operation may use the copy; null if it is not locked</returns>
    public static string? ReasonOf(Volume copy) =>
        copy.Lock is { } volumeLock ? $"{copy.Subject()} is {volumeLock.Reason}" : null;

    /// <summary>Tasks that may have the copy open, including those that share the volumes of such a task.</summary>
    public static IEnumerable<ServiceTask> UsersOf(StateSnapshot state, Volume copy) => copy.IsActive
        ? state.TasksOn(copy.NodeId).Values.Where(task => !task.Status.State.IsTerminal() && Uses(state, task, copy))
        : [];

    /// <summary>Finds a job or migration that uses a copy. A stop would rerun it, so callers wait or fail. A migration
    /// is a Helm hook, or a service whose completion other services depend on.</summary>
    public static ServiceTask? JobUsing(StateSnapshot state, IEnumerable<Volume> copies) =>
        copies.SelectMany(copy => UsersOf(state, copy))
            .FirstOrDefault(task => task.IsOfJob() || OneShots.IsMigrating(state, task));

    /// <summary>Also finds a migration whose database uses a copy. A restore does not wait for that one, which may be
    /// stuck on the damaged data.</summary>
    public static ServiceTask? JobNeeding(StateSnapshot state, IReadOnlyList<Volume> copies) => JobUsing(state, copies)
        ?? copies.SelectMany(copy => UsersOf(state, copy)).Select(task => state.Service(task.ServiceId))
            .OfType<Service>().SelectMany(service => OneShots.MigrationsUsing(state, service)).FirstOrDefault();

    /// <summary>The copy into which this task, or a task that shares its network or volumes, is restoring a database
    /// dump; null if there is none. Stopping the task would leave the database partly restored.</summary>
    public static Volume? DumpTargetOf(StateSnapshot state, ServiceTask task)
    {
        if (state.Volumes.IsEmpty || task.NodeId is not { } node)
            return null;
        foreach (var dependent in state.DependentTasksOf(task.Id).Values)
            if (DumpTargetOf(state, dependent) is { } copy)
                return copy;
        if (task.Status.State != TaskState.Running || !state.HasMounts(state.SpecOf(task))
            || state.Node(node) is not { IsDown: false })
            return null;
        foreach (var copy in state.VolumesOn(node))
            if (copy is { IsActive: true, Lock: { Table: Table.BackupRuns } volumeLock }
                && state.All(StoredKinds.BackupRuns).GetValueOrDefault(volumeLock.Operation) is { } run
                && run.IsReadingDump && run.Volume == copy.DisplayName // not a volume that is merely copied with it
                && VolumeMounts.CanWrite(state, task, copy))
                return copy;
        return null;
    }

    /// <summary>Locks the copies without stopping their tasks. Check <see cref="ReasonOf"/> first.</summary>
    internal static void Lock(VolumeChangeSet changeSet, IEnumerable<Volume> copies, VolumeLock volumeLock)
    {
        foreach (var copy in copies)
            changeSet.Put(copy with { Lock = volumeLock with { StopsTasks = false } });
    }

    /// <summary>Locks the copies and stops their tasks, if the disruption check permits it. The stop is not counted as
    /// a failure. Check <see cref="ReasonOf"/> and <see cref="JobUsing"/> first.</summary>
    internal static LockStopResult Stop(StateSnapshot state, VolumeChangeSet changeSet, IReadOnlyList<Volume> copies,
        VolumeLock volumeLock, StopCause cause, DateTimeOffset now)
    {
        var check = new DisruptionCheck(state, now);
        ServiceTask[] users = [.. copies.SelectMany(copy => UsersOf(state, copy))];
        if (StopPermit.Request(check, users, cause, out var reason) is not { } permit)
            return new([], reason);
        var stopping = volumeLock with { StopsTasks = true };
        foreach (var copy in copies)
            changeSet.Put(copy with { Lock = stopping });
        return new(
            [.. check.Preconditions(), .. Suspensions.StopMountingTasks(state, copies, stopping, permit, now)], null);
    }

    /// <summary>Whether the replica is unavailable because a lock has stopped this task or its predecessor.</summary>
    public static bool IsStoppedByLock(StateSnapshot state, ServiceTask task) => EvictedByLock(task)
        || task.Suspension is not null
        || task.Status is { Suspension: not null, IsServing: false } // it was resumed, but is not ready again yet
        || IsStartingAfterLock(state, task);

    private static bool IsStartingAfterLock(StateSnapshot state, ServiceTask task) =>
        task.Status.State < TaskState.Running && state.ReplacedTaskOf(task) is { } old && EvictedByLock(old);

    /// <summary>The copy's node is ready, reports all users as ended or suspended, and has resumed none.</summary>
    public static bool AreUsersStopped(StateSnapshot state, Volume copy) =>
        copy.Lock is { StopsTasks: true, IsBroken: false }
        && state.Node(copy.NodeId) is { IsReady: true } && UsersOf(state, copy).All(Suspensions.IsStopped);

    public static bool EvictedByLock(ServiceTask task) =>
        task.Eviction?.Cause is StopCause.VolumeCopy or StopCause.Restore or StopCause.VolumeCutover;

    /// <summary>Unlocks incomplete copies after a cluster restore, so that they are neither overwritten nor deleted.
    /// Such a copy may have been completed after the cluster backup was taken, and have the current data.</summary>
    public static IEnumerable<Change> AfterRecovery(StateSnapshot state) => state.Volumes.Values
        .Where(copy => copy is { IsIncomplete: true, Lock: not null }).Select(copy => Change.Update(copy with
        {
            Lock = null,
            Warning = copy.IsFolder
                ? UnfinishedFolderWarning(copy)
                : $"Docker volume {copy.EngineName} on node {copy.Hostname} was being filled when this state was "
                    + $"saved. If that finished, it has the current data: select it with {copy.ResetCommand()}",
        })).Concat(DumpCutover.UndoUnfinished(state));

    /// <summary>Unlocks the copy. If it is only partly written, a removal ID also requests its deletion.</summary>
    internal static Volume Release(VolumeChangeSet changeSet, Volume copy) => changeSet.Put(copy with
    {
        Lock = null,
        RemovalId = copy is { IsIncomplete: true, RemovalId.Length: 0 } ? $"incomplete/{copy.Id}" : copy.RemovalId,
    });

    /// <summary>Unlocks a move's copy and keeps it even if incomplete: it may be the only remaining data.</summary>
    internal static Volume ReleaseAndKeep(VolumeChangeSet changeSet, Volume copy) => changeSet.Put(copy with
    {
        Lock = null,
        Warning = !copy.IsIncomplete ? copy.Warning
            : copy.IsFolder ? UnfinishedFolderWarning(copy)
            : $"Docker volume {copy.EngineName} on node {copy.Hostname} is left from an unfinished move, and may be "
                + $"partial. If the source is lost, select it with {copy.ResetCommand()}",
    });

    /// <summary>The operation that has locked the copy has finished or was deleted.</summary>
    public static bool IsAbandoned(StateSnapshot state, Volume copy) => copy.Lock is { } volumeLock
        && StoredKinds.Of(volumeLock.Table).Find(state.AllNamespaces, volumeLock.Operation)
            is null or IVolumeOperation { IsFinished: true };

    private static string UnfinishedFolderWarning(Volume copy) =>
        $"a move or restore may have left files beside {copy.HostPath!.Source} on node {copy.Hostname}. To delete "
        + $"them: swarmnet volume rm --node {copy.Hostname} --copy {copy.EngineName} {copy.PathArguments()}";

    private static bool Uses(StateSnapshot state, ServiceTask task, Volume copy) =>
        VolumeMounts.WithPaths(state, task).Any(mount => mount.Name == copy.Name)
        || (task.Allocation?.Shared ?? []).Any(shared => SharesVolumesOf(state, task, shared)
            && state.Task(shared.TaskId) is { } owner && Uses(state, owner, copy));

    internal static bool SharesVolumesOf(StateSnapshot state, ServiceTask task, SharedTask shared) =>
        Dependencies.Of(state.SpecOf(task)).Any(source => source.Volumes && source.Service == shared.Service);
}
