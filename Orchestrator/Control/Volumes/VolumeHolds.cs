using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Volumes;

/// <param name="Changes">to be committed together with the changes in the <see cref="VolumeDraft"/></param>
/// <param name="Waiting">why the tasks may not stop yet, in which case nothing was changed</param>
internal sealed record HoldStopResult(ImmutableArray<Change> Changes, string? Waiting);

/// <summary>
/// Locks volumes for a backup, restore or move. A hold is such a lock on a copy: one node's instance of a named volume,
/// like a local PersistentVolume. Placing a task also updates the copy's row, so a concurrent placement and hold
/// conflict. A hold stops a task by evicting it, or by suspending it, which keeps its containers. Pure.
/// </summary>
public static class VolumeHolds
{
    /// <returns>why no other operation may use the copy; null if it is not held</returns>
    public static string? ReasonOf(Volume copy) =>
        copy.Hold is { } hold ? $"volume {copy.DisplayName} is {hold.Reason}" : null;

    /// <summary>Tasks that may have the copy open, including those that share the volumes of such a task.</summary>
    public static IEnumerable<ServiceTask> UsersOf(StateSnapshot state, Volume copy) => copy.IsActive
        ? state.TasksOn(copy.NodeId).Values.Where(task => !task.Status.State.IsTerminal() && Uses(state, task, copy))
        : [];

    /// <summary>A job's task is never stopped, because it would run again. Wait for it, or refuse.</summary>
    public static ServiceTask? JobUsing(StateSnapshot state, IEnumerable<Volume> copies) =>
        copies.SelectMany(copy => UsersOf(state, copy)).FirstOrDefault(task => task.Run > 0);

    /// <summary>The copy into which the task, or one that shares its network or volumes, loads a database dump; null if
    /// none. Stopping the task would leave the database partly restored.</summary>
    public static Volume? RestoredBy(StateSnapshot state, ServiceTask task)
    {
        if (state.Volumes.IsEmpty || task.NodeId is not { } node)
            return null;
        foreach (var sharer in state.SharersOf(task.Id).Values)
            if (RestoredBy(state, sharer) is { } copy)
                return copy;
        if (task.Status.State != TaskState.Running || !state.SpecOf(task).Template.HasMounts()
            || state.Node(node) is not { IsDown: false })
            return null;
        foreach (var copy in state.VolumesOn(node))
            if (copy is { IsActive: true, Hold: { Table: Table.BackupRuns } hold }
                && state.All(StoredKinds.BackupRuns).GetValueOrDefault(hold.Operation) is { IsReadingDump: true }
                && DumpLoads.IsWritable(copy, VolumeMounts.Of(state, task)))
                return copy;
        return null;
    }

    /// <summary>Reserves the copies without stopping their tasks. Check <see cref="ReasonOf"/> first.</summary>
    internal static void Hold(VolumeDraft draft, IEnumerable<Volume> copies, VolumeHold hold)
    {
        foreach (var copy in copies)
            draft.Put(copy with { Hold = hold with { StopsTasks = false } });
    }

    /// <summary>Holds the copies and stops their tasks, if the stop rules and disruption budgets allow it. The stop is
    /// not counted as a failure. Check <see cref="ReasonOf"/> and <see cref="JobUsing"/> first.</summary>
    internal static HoldStopResult Stop(StateSnapshot state, VolumeDraft draft, IReadOnlyList<Volume> copies,
        VolumeHold hold, StopCause cause, DateTimeOffset now)
    {
        var gate = new AvailabilityGate(state, now);
        ServiceTask[] users = [.. copies.SelectMany(copy => UsersOf(state, copy))];
        if (StopPermit.Request(gate, users, cause, out var reason) is not { } permit)
            return new([], reason);
        var stopping = hold with { StopsTasks = true };
        foreach (var copy in copies)
            draft.Put(copy with { Hold = stopping });
        return new(
            [.. gate.Preconditions(), .. Suspensions.StopMountingTasks(state, copies, stopping, permit, now)], null);
    }

    /// <summary>A hold has stopped the task or its predecessor, and the slot has not recovered yet.</summary>
    public static bool Interrupts(StateSnapshot state, ServiceTask task) => EvictedByHold(task)
        || task is { Suspension: not null } or { Status: { Suspension: not null, IsServing: false } }
        || IsStartingAfterHold(state, task);

    private static bool IsStartingAfterHold(StateSnapshot state, ServiceTask task) =>
        task is { Status.State: < TaskState.Running, Restart: { } restart }
        && state.Task(restart.Replaces) is { } old && EvictedByHold(old);

    /// <summary>The copy's node is ready, and has reported every user of the copy as ended or suspended.</summary>
    public static bool AreUsersStopped(StateSnapshot state, Volume copy) =>
        copy.Hold is { StopsTasks: true, IsBroken: false }
        && state.Node(copy.NodeId) is { IsReady: true } && UsersOf(state, copy).All(Suspensions.IsStopped);

    public static bool EvictedByHold(ServiceTask task) =>
        task.Eviction?.Cause is StopCause.VolumeCopy or StopCause.Restore or StopCause.VolumeSwitch;

    /// <summary>After a cluster restore, a copy that was incomplete in the backup may have the current data now. Its
    /// hold is removed, so that it is neither overwritten nor deleted.</summary>
    public static IEnumerable<Change> AfterRecovery(StateSnapshot state) => state.Volumes.Values
        .Where(copy => copy is { IsIncomplete: true, Hold: not null }).Select(copy => Change.Update(copy with
        {
            Hold = null,
            Warning = $"Docker volume {copy.EngineName} on node {copy.Hostname} was being filled when this state was "
                + "saved. If that finished, it has the current data: select it with swarmnet volume reset "
                + $"--node {copy.Hostname} --copy {copy.EngineName} {EngineNames.Arguments(copy.Name)}",
        })).Concat(DumpLoads.UndoUnfinished(state));

    /// <summary>Lets tasks use the copy again. An incomplete copy is deleted instead.</summary>
    internal static Volume Release(VolumeDraft draft, Volume copy) => draft.Put(copy with
    {
        Hold = null,
        Removal = copy is { IsIncomplete: true, Removal.Length: 0 } ? $"incomplete/{copy.Id}" : copy.Removal,
    });

    /// <summary>Releases a copy of a move without deleting it: it may be all that is left of the data.</summary>
    internal static Volume ReleaseAndKeep(VolumeDraft draft, Volume copy) => draft.Put(copy with
    {
        Hold = null,
        Warning = !copy.IsIncomplete ? copy.Warning
            : $"Docker volume {copy.EngineName} on node {copy.Hostname} is left from an unfinished move, and may be "
                + "partial. If the source is lost, select it with swarmnet volume reset "
                + $"--node {copy.Hostname} --copy {copy.EngineName} {EngineNames.Arguments(copy.Name)}",
    });

    /// <summary>The operation that holds the copy is gone or over.</summary>
    public static bool IsAbandoned(StateSnapshot state, Volume copy) => copy.Hold is { } hold
        && StoredKinds.Of(hold.Table).Find(state.Unscoped, hold.Operation)
            is null or IVolumeOperation { IsFinished: true };

    /// <summary>The task mounts the copy itself, or gets it from another task by <c>--volumes-from</c>.</summary>
    private static bool Uses(StateSnapshot state, ServiceTask task, Volume copy) =>
        VolumeMounts.Of(state, task).Any(mount => mount.Name == copy.Name)
        || (task.Grant?.Shared ?? []).Any(shared =>
            Dependencies.Of(state.SpecOf(task)).Any(source => source.Volumes && source.Service == shared.Service)
            && state.Task(shared.TaskId) is { } owner && Uses(state, owner, copy));
}
