using Orchestrator.Control.Scheduling.Sharing;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>A task that holds resources on a node, and so is a possible victim of preemption.</summary>
/// <param name="PriorityLevel">the highest priority of the task and of those that share its network or volumes</param>
internal sealed record PlacedTask(ServiceTask Record, ServiceSpec Spec, int PriorityLevel)
{
    /// <summary>How long the scheduler waits for a stopping task beyond its grace period.</summary>
    private static readonly TimeSpan StopMargin = TimeSpan.FromMinutes(1);

    /// <summary>Keeps the arithmetic on times within range.</summary>
    private static readonly TimeSpan MaxGrace = TimeSpan.FromDays(3650);

    public static PlacedTask Of(StateSnapshot state, ServiceTask task) =>
        Of(state, task, item => Priority.Of(state, item).Level);

    public static PlacedTask Of(StateSnapshot state, ServiceTask task, Func<ServiceTask, int> levelOf)
    {
        var level = levelOf(task);
        foreach (var dependent in SharedTasks.AllDependentsOf(task, state))
            level = Math.Max(level, levelOf(dependent));
        return new(task, state.SpecOf(task), level);
    }

    /// <summary>Already stopping: its resources are freed without preemption.</summary>
    public bool IsStopping => ReservationTable.IsStopping(Record);

    /// <summary>The task is stopping and not overdue. An overdue task may be hung.</summary>
    public bool StopsSoon(StateSnapshot state, DateTimeOffset now) => IsStopping && now < StopDeadline(state);

    /// <summary>When a stopping task becomes overdue, and the scheduler no longer waits for it.</summary>
    public DateTimeOffset StopDeadline(StateSnapshot state)
    {
        var grace = state.StopGraceOf(Record.ServiceId) ?? Defaults.StopGracePeriod;
        return Record.Meta.UpdatedAt + StopMargin + (grace < MaxGrace ? grace : MaxGrace);
    }

    public NodeAllocation SubtractFrom(NodeAllocation allocated) => allocated.WithTask(Spec, Record, -1);

    public static NodeAllocation SubtractAll(IEnumerable<PlacedTask> tasks, NodeAllocation allocated) =>
        tasks.Aggregate(allocated, (remaining, task) => task.SubtractFrom(remaining));

    /// <summary>The eviction order: lowest priority first, then youngest.</summary>
    public static int Compare(PlacedTask first, PlacedTask other)
    {
        if (first.PriorityLevel != other.PriorityLevel)
            return first.PriorityLevel.CompareTo(other.PriorityLevel);
        var order = other.Record.Meta.CreatedAt.CompareTo(first.Record.Meta.CreatedAt);
        return order != 0 ? order : string.CompareOrdinal(first.Record.Key, other.Record.Key);
    }
}
