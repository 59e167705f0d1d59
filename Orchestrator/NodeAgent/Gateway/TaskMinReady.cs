using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>
/// Implements Kubernetes' minReadySeconds (<see cref="Assignment.MinReady"/>) for a new task. If the task has a health
/// check and an old task stays as a fallback, it is reported as running and gets traffic during that period. Otherwise
/// it is reported as starting, and gets none. Pure.
/// </summary>
internal static class TaskMinReady
{
    /// <param name="status">the newly observed status, which this method may hold back</param>
    /// <param name="hasProbe">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool hasProbe, DateTimeOffset now)
    {
        var previous = task.Status;
        var hasPassedPeriod = previous.State >= TaskState.Running && !previous.AwaitsMinReady;
        if (task.Assignment.MinReady is not { Ticks: > 0 } period || status.State != TaskState.Running
            || hasPassedPeriod)
            return status;
        var since = IsPeriodRunning(previous) ? previous.Timestamp : now;
        var wasClockSetBack = now < since; // the elapsed time is then unknown, so the period ends
        if (status.IsServing && (now >= since + period || wasClockSetBack))
            return status;
        var wasReportedAsRunning = previous.AwaitsMinReady; // which cannot be undone
        if (wasReportedAsRunning || (task.Assignment.HasFallback && hasProbe))
            return status with { Timestamp = since, StoredMinReady = MinReadyKind.WithFallback };
        return status with
        {
            State = TaskState.Starting, Timestamp = since,
            Message = LegacyMessages.NodeMinReadyWait, StoredMinReady = MinReadyKind.Node,
        };
    }

    /// <summary>If so, the status timestamp is the start of the period. A failed probe restarts the period.</summary>
    private static bool IsPeriodRunning(TaskStatus status) =>
        status.MinReady == MinReadyKind.Node || status is { AwaitsMinReady: true, IsServing: true };

    /// <summary>Shortens the agent's wait for a task, so that it wakes up when the min-ready period ends.</summary>
    public static Step LimitWait(TaskRecord task, Step step, DateTimeOffset now)
    {
        if (task.Status.MinReady == MinReadyKind.None || step is not Step.Wait wait)
            return step;
        var end = task.Status.Timestamp + task.Assignment.MinReady;
        return end <= now || wait.Until < end ? step : new Step.Wait(end) { IsWatching = true };
    }
}
