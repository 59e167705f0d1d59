using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Sharing;

namespace Orchestrator.Control.Services;

/// <summary>
/// Detects update deadlocks: a new task cannot be placed because an old task of the same service still holds a port or
/// a reservation. It simulates the scheduler with the old tasks stopped, so every placement rule is covered.
/// </summary>
internal static class UpdateDeadlocks
{
    /// <summary>The old tasks to stop early, because their replacements can be placed once they have stopped.</summary>
    public static HashSet<TaskId> BlockingTasks(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var blocked = replicas.Where(replica => MayStopEarly(plan, progress, replica)
            && replica.Replacement is { } replacement && IsUnschedulable(replacement)).ToList();
        // A start-first update stops an old task early only as a last resort.
        if (blocked.Exists(StartsFirst) && MayResolveByItself(plan, replicas, blocked))
            blocked.RemoveAll(StartsFirst);
        // Drop the tasks whose stop would not help. The others then free less, so repeat until none is dropped.
        while (blocked.Count > 0)
        {
            var stopped = blocked.Select(replica => replica.Old);
            var placeable = Placeable(plan.State, plan.Now, ReplacementsOf(blocked), stopped);
            if (blocked.RemoveAll(replica => !placeable.Contains(replica.Old.SlotKey)) == 0)
                break;
        }
        return [.. blocked.Select(replica => replica.Old.Id)];

        bool StartsFirst(TaskReplacement replica) => !progress.Order.StopsFirst(replica.Old);
    }

    /// <summary>Finds the slots (replicas) that have no old task, and whose new task finds no node only because of the
    /// service's own tasks. An example is a third replica with a host port on two nodes. The update takes nothing away
    /// from such a slot, so the slot must not count against its parallelism.</summary>
    public static IEnumerable<TaskSlot> SurplusSlots(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var slotsWithOldTask = replicas.Select(replica => replica.Old.SlotKey).ToHashSet();
        ServiceTask[] pending =
            [.. plan.Active.Where(task => IsUnschedulable(task) && !slotsWithOldTask.Contains(task.SlotKey))];
        if (pending.Length == 0 || IsAnyStopping(plan) || AnyFitsNow(plan, pending))
            return [];
        var outdated = replicas.Select(replica => replica.Old).Where(progress.IsDueForUpdate);
        var anyFitsWithoutOutdated = Placeable(plan.State, plan.Now, pending, stopped: outdated).Count > 0;
        return anyFitsWithoutOutdated ? pending.Select(task => task.SlotKey) : [];
    }

    public static bool IsUnschedulable(ServiceTask task) =>
        task is { NodeId: null, Status: { State: TaskState.Pending, Error.Length: > 0 } };

    /// <summary>True if the task must go in any case, or stops first anyway. A start-first move that only rebalances
    /// the nodes is cancelled instead if its replacement finds no node.</summary>
    private static bool MayStopEarly(TaskPlan plan, UpdateProgress progress, TaskReplacement replica) =>
        replica.Old.Status.State.HoldsResources()
        && (replica.Cause is StopCause.Update or StopCause.Constraints
            || progress.Order.StopsFirst(replica.Old) || NodeEviction.IsBeingDrained(plan.State, replica.Old));

    /// <summary>A task is stopping, or a replacement has a node or already fits one.</summary>
    private static bool MayResolveByItself(TaskPlan plan, TaskReplacement[] replicas, List<TaskReplacement> blocked) =>
        IsAnyStopping(plan) || replicas.Any(replica => replica.Replacement?.Status.State.HoldsResources() == true)
        || AnyFitsNow(plan, ReplacementsOf(blocked));

    private static ServiceTask[] ReplacementsOf(List<TaskReplacement> blocked) =>
        [.. blocked.Select(replica => replica.Replacement!)];

    private static bool AnyFitsNow(TaskPlan plan, ServiceTask[] pending) =>
        Placeable(plan.State, plan.Now, pending, stopped: []).Count > 0;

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
