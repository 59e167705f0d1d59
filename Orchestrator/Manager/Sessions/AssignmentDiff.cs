using Orchestrator.Core.Primitives.Collections;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Manager.Sessions;

/// <summary>The assignments (tasks to run) as last sent to a node's agent.</summary>
/// <param name="DelayedStops">tasks whose stop is delayed: sent as running, whatever their desired state</param>
internal sealed record AssignmentView(TaskMap Tasks, ImmutableHashSet<string> DelayedStops)
{
    public static AssignmentView Empty { get; } = new(TaskMap.Empty, []);

    /// <summary>The port detection settings by task ID. Omits tasks with <see cref="PortDetection.None"/>.</summary>
    public SortedMap<PortDetectionInputs> Detection { get; init; } = SortedMap<PortDetectionInputs>.Empty;
}

internal sealed record AssignmentDelta(
    ImmutableArray<Assignment> Put, ImmutableArray<TaskId> Removed, AssignmentView Next)
{
    public bool IsEmpty => Put.IsEmpty && Removed.IsEmpty;

    /// <param name="lastNumber">the sequence number of the last set sent; 0 makes the next set a full snapshot</param>
    /// <returns>null if there is nothing to send</returns>
    public AssignmentSet? ToSet(ulong lastNumber) => lastNumber > 0 && IsEmpty
        ? null
        : new AssignmentSet
        {
            Complete = lastNumber == 0, AppliesTo = lastNumber, Number = lastNumber + 1, Put = Put, Removed = Removed,
        };
}

/// <summary>Compares the assignments last sent to an agent with the current state. Pure.</summary>
/// <remarks>A task's spec never changes, and its status comes from the agent. So a task is resent only for a change of
/// its <see cref="Instructions"/> or its <see cref="PortDetectionInputs"/>. Other settings, such as the stop grace
/// period, are updated whenever the task is resent.</remarks>
internal static class AssignmentDiff
{
    /// <param name="isStopDelayed">whether a task must keep running, such as while other nodes route to it</param>
    public static AssignmentDelta Between(
        AssignmentView view, StateSnapshot state, NodeId node, Func<TaskId, bool> isStopDelayed)
    {
        var (tasks, delayedStops) = (state.TasksOn(node), view.DelayedStops);
        var (put, removed) = (ImmutableArray.CreateBuilder<Assignment>(), ImmutableArray.CreateBuilder<TaskId>());
        var (detection, forcedResends) = PortDetectionInputs.Diff(view.Detection, state, tasks);
        foreach (var key in KeysToCompare(view, tasks, forcedResends))
        {
            var task = tasks.GetValueOrDefault(key);
            var isDelayed = task is not null && IsStopPending(task) && isStopDelayed(task.Id);
            delayedStops = isDelayed ? delayedStops.Add(key) : delayedStops.Remove(key);

            var sent = InstructionsOf(view.Tasks.GetValueOrDefault(key), view.DelayedStops.Contains(key));
            if (task is null && sent is not null)
                removed.Add(new TaskId(key));
            else if (InstructionsOf(task, isDelayed) is { } current && (current != sent || forcedResends.Contains(key)))
                put.Add(AssignmentBuilder.Of(task!, current.Desired, state) with { DefersSuspension = isDelayed });
        }
        var next = new AssignmentView(tasks, delayedStops) { Detection = detection };
        return new AssignmentDelta(put.ToImmutable(), removed.ToImmutable(), next);
    }

    /// <summary>Ended tasks stay assigned until they are deleted: their containers hold logs.</summary>
    public static bool IsAssigned(ServiceTask task) => task.Status.State >= TaskState.Assigned;

    /// <summary>Includes the delayed stops, because a delay can end without a change to the task.</summary>
    private static IEnumerable<string> KeysToCompare(
        AssignmentView view, TaskMap tasks, ImmutableHashSet<string> forcedResends)
    {
        var changed = MapDifference.Between(view.Tasks, tasks).Select(change => change.Key);
        var others = forcedResends.Union(view.DelayedStops);
        return others.IsEmpty ? changed : changed.Union(others).Order(StringComparer.Ordinal);
    }

    /// <summary>False once the task's suspension has begun: it has no connections left to drain.</summary>
    private static bool IsStopPending(ServiceTask task) => task.Suspension?.PhaseIn(task.Status) switch
    {
        SuspensionPhase.Stopping or SuspensionPhase.Stopped => false,
        _ => task.Desired >= TaskState.Shutdown || task.Suspension is not null,
    };

    /// <returns>null if there is no task to send</returns>
    private static Instructions? InstructionsOf(ServiceTask? task, bool isStopDelayed)
    {
        if (task is null || !IsAssigned(task))
            return null;
        var desired = isStopDelayed || task.Desired == TaskState.Complete ? TaskState.Running : task.Desired;
        return new(desired, task.StartsAfter, task.Suspension, isStopDelayed && task.Suspension is not null);
    }

    /// <summary>What the agent must do with a task.</summary>
    /// <param name="Desired">a job's desired state Complete is sent as Running</param>
    /// <param name="StartsAfter">the predecessor whose end the task waits for</param>
    /// <param name="Suspension">a temporary stop for a backup, restore or move of a volume</param>
    /// <param name="IsSuspensionDelayed">the agent begins the suspension only once this is false</param>
    private readonly record struct Instructions(
        TaskState Desired, TaskId? StartsAfter, Suspension? Suspension, bool IsSuspensionDelayed);
}
