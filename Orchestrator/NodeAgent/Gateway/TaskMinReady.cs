using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Implements Kubernetes' minReadySeconds. During that period, a new task is reported as running and gets
/// traffic if it has a health check and an old task stays as a fallback. Otherwise it is reported as starting.
/// <c>StoredMinReady</c> records which of the two applies. <c>MinReady</c> reads it or, in a status of an older
/// version, derives it from the message. Pure.</summary>
internal static class TaskMinReady
{
    private const MinReadyKind ReportedAsRunning = MinReadyKind.WithFallback;
    private const MinReadyKind ReportedAsStarting = MinReadyKind.Node; // held back by this node, not by the leader

    /// <param name="status">the newly observed status, which this method may hold back</param>
    /// <param name="hasProbe">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool hasProbe, DateTimeOffset now)
    {
        var previous = task.Status;
        if (task.Assignment.MinReady is not { Ticks: > 0 } period || status.State != TaskState.Running)
            return status;
        if (previous.State >= TaskState.Running && previous.MinReady != ReportedAsRunning)
            return status; // the period is over: until then, only a task with a fallback is reported as running
        var since = IsPeriodRunning(previous) ? previous.Timestamp : now;
        var wasClockSetBack = now < since; // the elapsed time is then unknown, so the period ends
        if (status.IsServing && (now >= since + period || wasClockSetBack))
            return status;
        // A task that was reported as running must not go back to starting.
        if (previous.MinReady == ReportedAsRunning || (task.Assignment.HasFallback && hasProbe))
            return status with { Timestamp = since, StoredMinReady = ReportedAsRunning };
        return status with
        {
            State = TaskState.Starting, Timestamp = since,
            Message = LegacyMessages.NodeMinReadyWait, StoredMinReady = ReportedAsStarting,
        };
    }

    /// <summary>If so, the status timestamp is the start of the period. A failed probe restarts the period.</summary>
    private static bool IsPeriodRunning(TaskStatus status) =>
        status.MinReady == ReportedAsStarting || (status.MinReady == ReportedAsRunning && status.IsServing);

    /// <summary>Shortens the agent's wait for a task, so that it wakes up when the min-ready period ends.</summary>
    public static Step LimitWait(TaskRecord task, Step step, DateTimeOffset now)
    {
        if (task.Status.MinReady == MinReadyKind.None || step is not Step.Wait wait)
            return step;
        var periodEnd = task.Status.Timestamp + task.Assignment.MinReady;
        // With IsWatching, a container event also ends the wait.
        return periodEnd <= now || wait.Until < periodEnd ? step : new Step.Wait(periodEnd) { IsWatching = true };
    }
}
