using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Keeps a ready task in the starting state, without traffic, until it has survived the period
/// <see cref="Assignment.Trial"/>. Pure.</summary>
internal static class TaskTrial
{
    public static TaskStatus Apply(TaskRecord task, TaskStatus status, DateTimeOffset now)
    {
        if (task.Assignment.Trial is not { Ticks: > 0 } trial
            || status.State != TaskState.Running || task.Status.State >= TaskState.Running)
            return status;
        // The timestamp of a status on trial is the start of the trial.
        var since = task.Status.Trial == TrialHolder.Node ? task.Status.Timestamp : now;
        // If the clock was set back, the time that has passed is unknown.
        var isOver = now >= since + trial || now < since;
        return isOver && status.Serves
            ? status
            : status with
            {
                State = TaskState.Starting, Timestamp = since,
                Message = ReleasedTexts.NodeTrial, StoredTrial = TrialHolder.Node,
            };
    }

    /// <summary>Shortens a wait to the end of the trial.</summary>
    public static Step Limit(TaskRecord task, Step step, DateTimeOffset now)
    {
        if (task.Status.Trial != TrialHolder.Node || step is not Step.Wait wait)
            return step;
        var end = task.Status.Timestamp + task.Assignment.Trial;
        return end <= now || wait.Until < end ? step : new Step.Wait(end) { IsWatching = true };
    }
}
