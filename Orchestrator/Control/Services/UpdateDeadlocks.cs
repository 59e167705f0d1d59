using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// Detects update deadlocks: a new task cannot be placed because an old task of the same service still holds a port or
/// a reservation. It simulates the scheduler with the old tasks stopped, so every placement rule is covered.
/// </summary>
internal static class UpdateDeadlocks
{
    /// <summary>The old tasks to stop early, because their replacements can be placed once they have stopped.</summary>
    public static IReadOnlyList<ServiceTask> BlockingTasks(
        TaskPlan plan, UpdateProgress progress, ServiceTask[] toReplace, Dictionary<TaskSlot, ServiceTask> replacements)
    {
        var blocking = toReplace.Where(old => MayStopEarly(plan, progress, old) && IsReplacementUnschedulable(old))
            .ToList();
        // A start-first update stops an old task early only as a last resort.
        if (blocking.Exists(old => !progress.StopsFirst(old)) && MayResolveByItself())
            blocking.RemoveAll(old => !progress.StopsFirst(old));
        // Keep only the tasks whose stop lets their replacement be placed. Simulate until the set is stable.
        while (blocking.Count > 0)
        {
            var placeable = Placeable(plan.State, plan.Now, BlockedReplacements(), stopped: blocking);
            if (blocking.RemoveAll(old => !placeable.Contains(old.SlotKey)) == 0)
                break;
        }
        return blocking;

        // progress.SlotOf is the task's SlotKey, except that a canary beside an old task gets a slot of its own.
        ServiceTask? ReplacementOf(ServiceTask old) => replacements.GetValueOrDefault(progress.SlotOf(old));

        bool IsReplacementUnschedulable(ServiceTask old) =>
            ReplacementOf(old) is { } replacement && IsUnschedulable(replacement);

        ServiceTask[] BlockedReplacements() => [.. blocking.Select(old => replacements[progress.SlotOf(old)])];

        // Another replica's replacement may be about to free enough resources, or a blocked one already fits.
        bool MayResolveByItself() => IsAnyStopping(plan) || toReplace.Any(old => IsPlaced(ReplacementOf(old)))
            || Placeable(plan.State, plan.Now, BlockedReplacements(), stopped: []).Count > 0;
    }

    /// <summary>Finds slots (replicas) that are unschedulable because the service's own tasks use the capacity, such as
    /// a third replica with a host port on two nodes. These slots had no running task before the update, so they must
    /// not count against the update's parallelism limit.</summary>
    public static IEnumerable<TaskSlot> UnschedulableSlots(
        TaskPlan plan, UpdateProgress progress, ServiceTask[] toReplace)
    {
        var occupied = toReplace.Select(task => task.SlotKey).ToHashSet();
        ServiceTask[] pending =
            [.. plan.Active.Where(task => IsUnschedulable(task) && !occupied.Contains(task.SlotKey))];
        if (pending.Length == 0 || IsAnyStopping(plan) || AnyFitsAfterStopping([]))
            return [];
        return AnyFitsAfterStopping(toReplace.Where(progress.IsOutdated)) ? pending.Select(task => task.SlotKey) : [];

        bool AnyFitsAfterStopping(IEnumerable<ServiceTask> tasks) =>
            Placeable(plan.State, plan.Now, pending, tasks).Count > 0;
    }

    public static bool IsUnschedulable(ServiceTask task) =>
        task is { NodeId: null, Status: { State: TaskState.Pending, Error.Length: > 0 } };

    private static bool MayStopEarly(TaskPlan plan, UpdateProgress progress, ServiceTask old) =>
        old.Status.State.HoldsResources()
        && (progress.CauseOf(old) is StopCause.Update or StopCause.Constraints
            || progress.StopsFirst(old) || NodeEviction.IsDrained(plan.State, old));

    private static bool IsPlaced(ServiceTask? task) => task is not null && task.Status.State.HoldsResources();

    private static bool IsAnyStopping(TaskPlan plan) =>
        plan.Tasks.Any(task => RollingUpdate.IsStopping(plan.State, task));

    /// <summary>Simulates scheduling, with other services competing. Returns the slots that get a node.</summary>
    /// <param name="pending">unscheduled tasks of one service</param>
    public static HashSet<TaskSlot> Placeable(
        StateSnapshot state, DateTimeOffset now, ServiceTask[] pending, IEnumerable<ServiceTask> stopped)
    {
        var ids = pending.Select(task => task.Id).ToHashSet();
        // A task that uses the network or volumes of a stopped task stops with it.
        var withDependents = stopped.Select(task => state.Task(task.Id)).OfType<ServiceTask>()
            .SelectMany(task => SharedTasks.AllDependentsOf(task, state).Append(task));
        var otherPendingOfService = state.TasksOf(pending[0].ServiceId).Values
            .Where(task => TaskTable.IsUnscheduled(task) && !ids.Contains(task.Id));
        var shutdowns = withDependents.Concat(otherPendingOfService)
            .Where(task => !task.Status.State.IsTerminal()).DistinctBy(task => task.Id)
            .Select(task => Change.Update(StopPermit.MarkShutdown(task with
            {
                Meta = task.Meta.Touched(now), Status = task.Status with { State = TaskState.Shutdown },
            })));
        var simulated = StateStore.After(state, new Transaction { Changes = [.. shutdowns] }, out _) ?? state;
        return new Scheduler().Decide(simulated, now, state.Index).Placed
            .Where(placed => ids.Contains(placed.Task.Id)).Select(placed => placed.Task.SlotKey).ToHashSet();
    }
}
