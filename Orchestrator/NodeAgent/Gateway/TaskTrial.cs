using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>
/// A trial is like Kubernetes' minReadySeconds: a new task must stay ready for <see cref="Assignment.Trial"/>. It
/// serves meanwhile only if it has a check and a standby (an old task that stays as a fallback). Otherwise its node
/// reports it as starting for that long, and it gets no traffic. Pure.
/// </summary>
internal static class TaskTrial
{
    /// <param name="isChecked">the task has a health check or a readiness probe</param>
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, bool isChecked, DateTimeOffset now)
    {
        var previous = task.Status;
        if (task.Assignment.Trial is not { Ticks: > 0 } trial || status.State != TaskState.Running
            || (previous.State >= TaskState.Running && !previous.IsOnTrial))
            return status;
        // The timestamp of a status on trial is the start of the trial. A failed probe starts it again.
        var since = previous.Trial == TrialKind.Node || previous is { IsOnTrial: true, IsServing: true }
            ? previous.Timestamp
            : now;
        // If the clock was set back, the time that has passed is unknown.
        var isOver = now >= since + trial || now < since;
        if (isOver && status.IsServing)
            return status;
        if (previous.IsOnTrial || (task.Assignment.HasStandby && isChecked))
            return status with { Timestamp = since, StoredTrial = TrialKind.Standby };
        return status with
        {
            State = TaskState.Starting, Timestamp = since,
            Message = ReleasedTexts.NodeTrial, StoredTrial = TrialKind.Node,
        };
    }

    /// <summary>Shortens a wait to the end of the trial.</summary>
    public static Step Limit(TaskRecord task, Step step, DateTimeOffset now)
    {
        if (task.Status.Trial == TrialKind.None || step is not Step.Wait wait)
            return step;
        var end = task.Status.Timestamp + task.Assignment.Trial;
        return end <= now || wait.Until < end ? step : new Step.Wait(end) { IsWatching = true };
    }
}
