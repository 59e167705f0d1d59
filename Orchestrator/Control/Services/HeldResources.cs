using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Services;

/// <summary>
/// Finds new tasks that wait for something held by old tasks of their own service. It runs the scheduler on a state in
/// which the old tasks have stopped, so every placement rule is covered.
/// </summary>
internal static class HeldResources
{
    /// <summary>The old tasks that must stop before their successors can be placed, where that is enough.</summary>
    public static IReadOnlyList<ServiceTask> ToRelease(
        TaskPlan plan, UpdateProgress progress, ServiceTask[] leaving, Dictionary<TaskSlot, ServiceTask> successors)
    {
        var blocking = leaving.Where(old => old.Status.State.HoldsResources()
            && (progress.CauseOf(old) is StopCause.Update or StopCause.Constraints || progress.StopsFirst(old)
                || NodeFitness.IsDrained(plan.State, old))
            && successors.TryGetValue(progress.SlotOf(old), out var next) && IsRefused(next)).ToList();
        ServiceTask[] Waiting() => [.. blocking.Select(old => successors[progress.SlotOf(old)])];

        // Start-first gives way only as a last resort: another slot's handover may be about to free enough.
        if (blocking.Exists(old => !progress.StopsFirst(old))
            && (IsAnyStopping(plan)
                || leaving.Any(old => IsStarting(successors.GetValueOrDefault(progress.SlotOf(old))))
                || Placeable(plan, Waiting(), []).Count > 0))
            blocking.RemoveAll(old => !progress.StopsFirst(old));
        while (blocking.Count > 0)
        {
            var placeable = Placeable(plan, Waiting(), blocking);
            if (blocking.RemoveAll(old => !placeable.Contains(old.Place)) == 0)
                break;
        }
        return blocking;
    }

    /// <summary>
    /// Slots for which the service's own tasks leave no capacity, such as a third replica with a host port on two
    /// nodes. They were empty before the update, and do not count against its parallelism.
    /// </summary>
    public static IEnumerable<TaskSlot> SurplusSlots(TaskPlan plan, UpdateProgress progress, ServiceTask[] leaving)
    {
        var occupied = leaving.Select(task => task.Place).ToHashSet();
        ServiceTask[] waiting = [.. plan.Wanted.Where(task => IsRefused(task) && !occupied.Contains(task.Place))];
        return waiting.Length > 0 && !IsAnyStopping(plan) && Placeable(plan, waiting, []).Count == 0
            && Placeable(plan, waiting, leaving.Where(progress.IsOutdated)).Count > 0
                ? waiting.Select(task => task.Place)
                : [];
    }

    public static bool IsRefused(ServiceTask task) =>
        task is { NodeId: null, Status: { State: TaskState.Pending, Error.Length: > 0 } };

    private static bool IsStarting(ServiceTask? task) => task is not null && task.Status.State.HoldsResources();

    private static bool IsAnyStopping(TaskPlan plan) =>
        plan.Tasks.Any(task => RollingUpdate.IsStopping(plan.State, task));

    private static HashSet<TaskSlot> Placeable(
        TaskPlan plan, ServiceTask[] waiting, IEnumerable<ServiceTask> stopped) =>
        Placeable(plan.State, plan.Now, waiting, stopped);

    /// <summary>Pending tasks of other services compete, as they will in the real decision.</summary>
    /// <param name="waiting">of one service</param>
    public static HashSet<TaskSlot> Placeable(
        StateSnapshot state, DateTimeOffset now, ServiceTask[] waiting, IEnumerable<ServiceTask> stopped)
    {
        var ids = waiting.Select(task => task.Id).ToHashSet();
        var ended = stopped.Select(task => state.Task(task.Id)).OfType<ServiceTask>()
            .SelectMany(task => SharedTasks.FollowersOf(task, state).Append(task))
            .Concat(state.TasksOf(waiting[0].ServiceId).Values
                .Where(task => TaskTable.IsUnplaced(task) && !ids.Contains(task.Id)))
            .Where(task => !task.Status.State.IsTerminal()).DistinctBy(task => task.Id)
            .Select(task => Change.Update(StopPermit.Retire(task with
            {
                Meta = task.Meta.Touched(now), Status = task.Status with { State = TaskState.Shutdown },
            })));
        var assumed = StateStore.After(state, new Transaction { Changes = [.. ended] }, out _) ?? state;
        return
        [
            .. new Scheduler().Decide(assumed, now, state.Index).Placed
                .Where(placed => ids.Contains(placed.Task.Id)).Select(placed => placed.Task.Place),
        ];
    }
}
