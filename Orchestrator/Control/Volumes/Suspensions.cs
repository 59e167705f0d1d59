using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Suspends the tasks that mount a volume while a backup, restore or move has locked it. Their containers
/// stop, but the tasks are not replaced. A suspension is a lease, so the node can resume the tasks without a manager.
/// A <see cref="Volume"/> record, or copy, is the Docker volume that holds a volume's data on one node. Pure.</summary>
public static class Suspensions
{
    public const string ResumedError =
        "the node started the volume's tasks again: it reached the downtime limit, or lost contact with the managers";

    /// <summary>A node resumes a task this long after the last renewal. That allows for a leader election.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);

    /// <summary>Suspends the tasks that mount the copies. Tasks that have not started, or whose node is down, are
    /// evicted instead. The caller has checked for <see cref="OutdatedNodes"/>.</summary>
    public static ImmutableArray<Change> StopMountingTasks(
        StateSnapshot state, IEnumerable<Volume> copies, VolumeLock volumeLock, StopPermit permit, DateTimeOffset now)
    {
        var stopped = new SortedDictionary<string, ServiceTask>(StringComparer.Ordinal);
        foreach (var copy in copies.Select(copy => copy with { Lock = volumeLock }))
            foreach (var mountingTask in ActiveTasksMounting(state, copy))
            {
                if (!CanSuspend(state, mountingTask))
                    stopped.TryAdd(mountingTask.Key, permit.Evict(mountingTask, VolumeLocks.ReasonOf(copy)!));
                else
                    foreach (var task in WithDependents(state, mountingTask))
                        stopped[task.Key] = Suspend(stopped.GetValueOrDefault(task.Key, task), copy, permit, now);
            }
        return [.. stopped.Values.Select(Change.Update)];
    }

    /// <summary>Evicts the suspended tasks before the cutover to another copy of the volume. Until they have ended, one
    /// of them could still resume, write to the old copy, and set <see cref="VolumeLock.IsBroken"/>.</summary>
    /// <returns>empty if all of them are evicted already</returns>
    public static ImmutableArray<Change> EvictMountingTasks(
        StateSnapshot state, IEnumerable<Volume> copies, DateTimeOffset now)
    {
        var permit = StopPermit.Unconditional(StopCause.VolumeCutover, now);
        var evicted =
            from copy in copies
            where copy.Lock is { StopsTasks: true }
            from task in ActiveTasksMounting(state, copy).Where(KeepsSlot)
            select permit.Evict(task, VolumeLocks.ReasonOf(copy)!);
        return [.. evicted.DistinctBy(task => task.Id).Select(Change.Update)];
    }

    public static bool IsStopped(ServiceTask task) => task.Suspension?.PhaseIn(task.Status) == SuspensionPhase.Stopped;

    public static bool HasResumed(ServiceTask task) => task.Suspension?.PhaseIn(task.Status) == SuspensionPhase.Resumed;

    /// <summary>The task has not ended, and need not stop now. A graceful eviction stops it only later.</summary>
    public static bool KeepsSlot(ServiceTask task) =>
        task is { Desired: <= TaskState.Complete, Eviction: null or { IsGraceful: true } }
        && !task.Status.State.IsTerminal();

    /// <summary>The copies that the task was suspended for, except those that are stale or being removed.</summary>
    public static Volume[] CopiesOf(StateSnapshot state, ServiceTask task) =>
    [
        .. state.VolumesOn(task.NodeId!.Value)
            .Where(copy => copy.IsActive && task.Suspension!.Volumes.Contains(copy.EngineName)),
    ];

    private static IEnumerable<ServiceTask> ActiveTasksMounting(StateSnapshot state, Volume copy) =>
        VolumeLocks.UsersOf(state, copy).Where(task => !task.IsOfJob() && task.IsDesiredToRun());

    /// <summary>The task, and the tasks that share its network or volumes and would lose them if it stopped.</summary>
    private static IEnumerable<ServiceTask> WithDependents(StateSnapshot state, ServiceTask task) =>
        state.DependentTasksOf(task.Id).Values.Where(dependent => CanSuspend(state, dependent))
            .SelectMany(dependent => WithDependents(state, dependent)).Prepend(task);

    private static bool CanSuspend(StateSnapshot state, ServiceTask task) =>
        task.Desired == TaskState.Running && KeepsSlot(task) && HasStarted(task)
        && state.Node(task.NodeId!.Value) is { IsDown: false };

    /// <summary>The main container has run, so a pod's init containers are done.</summary>
    private static bool HasStarted(ServiceTask task) => task.Status
        is { State: TaskState.Running } or { Container.Pid: > 0 } or { Restarts: > 0 } or { Suspension: not null };

    private static ServiceTask Suspend(ServiceTask task, Volume copy, StopPermit permit, DateTimeOffset now)
    {
        var suspension = task.Suspension;
        if (suspension is null || HasResumed(task))
            suspension = new Suspension
            {
                Number = (task.Status.Suspension?.Number ?? 0) + 1, // follows the last one that the node has reported
                Reason = VolumeLocks.ReasonOf(copy)!,
                At = now,
                Limit = copy.Lock!.MaxDowntime < Lease ? copy.Lock.MaxDowntime.Value : Lease,
            };
        return permit.Suspend(task, suspension with { Volumes = [.. suspension.Volumes.Union([copy.EngineName])] });
    }
}
