using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>
/// Keeps a new task waiting until it has been ready for <see cref="Assignment.MinReady"/>, like Kubernetes'
/// minReadySeconds. It serves meanwhile only if it has a check and an old task stays as a fallback. Otherwise its node
/// reports it as starting for that long, and it gets no traffic. Pure.
/// </summary>
internal static class TaskMinReady
{
    /// <param name="isChecked">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool isChecked, DateTimeOffset now)
    {
        var previous = task.Status;
        if (task.Assignment.MinReady is not { Ticks: > 0 } period || status.State != TaskState.Running
            || (previous.State >= TaskState.Running && !previous.AwaitsMinReady))
            return status;
        // During the period, the status timestamp is its start. A failed probe starts it again.
        var since = previous.MinReady == MinReadyKind.Node || previous is { AwaitsMinReady: true, IsServing: true }
            ? previous.Timestamp
            : now;
        // If the clock was set back, the time that has passed is unknown.
        var isOver = now >= since + period || now < since;
        if (isOver && status.IsServing)
            return status;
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
