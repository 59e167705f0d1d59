using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>
/// Implements Kubernetes' minReadySeconds (<see cref="Assignment.MinReady"/>) for a new task. If the task has a health
/// check and an old task stays as a fallback, it is reported as running and gets traffic during that period. Otherwise
/// it is reported as starting, and gets none. Pure.
/// </summary>
internal static class TaskMinReady
{
    /// <param name="isChecked">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool isChecked, DateTimeOffset now)
    {
        var previous = task.Status;
        var hasPassedPeriod = previous.State >= TaskState.Running && !previous.AwaitsMinReady;
        if (task.Assignment.MinReady is not { Ticks: > 0 } period || status.State != TaskState.Running
            || hasPassedPeriod)
            return status;
        // During the period, the status timestamp is its start. A failed probe starts it again.
        var isTiming = previous.MinReady == MinReadyKind.Node || previous is { AwaitsMinReady: true, IsServing: true };
        var since = isTiming ? previous.Timestamp : now;
        // If the clock was set back, the time that has passed is unknown.
        var isOver = now >= since + period || now < since;
        if (isOver && status.IsServing)
            return status;
        // AwaitsMinReady means that it was already reported as running, which cannot be undone.
        if (previous.AwaitsMinReady || (task.Assignment.HasFallback && isChecked))
            return status with { Timestamp = since, StoredMinReady = MinReadyKind.WithFallback };
        return status with
        {
            State = TaskState.Starting, Timestamp = since,
            Message = ReleasedTexts.NodeMinReadyWait, StoredMinReady = MinReadyKind.Node,
        };
    }

    /// <summary>Shortens a wait to the end of the min-ready period.</summary>
    public static Step Limit(TaskRecord task, Step step, DateTimeOffset now)
    {
        if (task.Status.MinReady == MinReadyKind.None || step is not Step.Wait wait)
            return step;
        var end = task.Status.Timestamp + task.Assignment.MinReady;
        return end <= now || wait.Until < end ? step : new Step.Wait(end) { IsWatching = true };
    }
}
