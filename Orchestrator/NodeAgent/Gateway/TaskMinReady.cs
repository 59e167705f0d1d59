using Orchestrator.Core.StoredData;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Implements Kubernetes' minReadySeconds: a new task must be ready for that period before it counts as
/// available. Meanwhile, the timestamp of its status is the start of the period. Pure. The node reports:
/// <code>
///                                                       State      MinReadyKind   gets traffic
/// in the period, with a probe and an old fallback task  Running    WithFallback   yes
/// in the period, otherwise                              Starting   Node           no
/// after the period                                      Running    None           yes
/// </code></summary>
internal static class TaskMinReady
{
    /// <param name="status">the newly observed status, which this method may hold back</param>
    /// <param name="hasProbe">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool hasProbe, DateTimeOffset now)
    {
        if (task.Assignment.MinReady is not { Ticks: > 0 } period || status.State != TaskState.Running)
            return status;
        var previous = task.Status;
        var hadFallback = previous.MinReady == MinReadyKind.WithFallback;
        if (previous.State >= TaskState.Running && !hadFallback)
            return status; // the last row of the table: the period has ended earlier

        // A failed probe restarts the period.
        var wasInPeriod = previous.MinReady == MinReadyKind.Node || (hadFallback && previous.IsServing);
        var periodStart = wasInPeriod ? previous.Timestamp : now;
        var wasClockSetBack = now < periodStart; // the elapsed time is then unknown, so the period ends
        if (status.IsServing && (now >= periodStart + period || wasClockSetBack))
            return status;

        // A task that had a fallback was reported as running, and must not go back to starting.
        if (hadFallback || (task.Assignment.HasFallback && hasProbe))
            return status with { Timestamp = periodStart, StoredMinReady = MinReadyKind.WithFallback };
        return status with
        {
            State = TaskState.Starting, Timestamp = periodStart,
            Message = StoredMessages.NodeMinReadyWait, StoredMinReady = MinReadyKind.Node,
        };
    }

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
