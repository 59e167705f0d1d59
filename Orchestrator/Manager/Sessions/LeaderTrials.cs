using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions;

/// <summary>
/// Runs the <see cref="Assignment.Trial"/> for agents before version 0.4: their running task is stored as starting
/// until it listens and has been unchanged for that time. The stored status lets the next leader continue. Pure.
/// </summary>
internal static class LeaderTrials
{
    public static bool Holds(ServiceTask? task) =>
        task?.Status is { State: TaskState.Starting, Trial: TrialHolder.Leader };

    /// <summary>The report that was held back. The agent does not repeat it.</summary>
    public static ReportedStatus ReportOf(ServiceTask task) => new(task.NodeId!.Value, new TaskStatusUpdate
    {
        TaskId = task.Id,
        Status = task.Status with { State = TaskState.Running, Message = "started", StoredTrial = TrialHolder.None },
    });

    /// <returns>the status to store</returns>
    public static TaskStatus Apply(StateSnapshot state, ServiceTask task, TaskStatus reported, DateTimeOffset now)
    {
        if (reported.State != TaskState.Running || task.Status.State >= TaskState.Running
            || state.Node(task.NodeId!.Value)?.Description.Abilities.HasFlag(AgentAbilities.DataSafety) != false
            || UpdateTrials.Of(state, task) is not { Ticks: > 0 } trial)
            return reported;
        // An agent finds ports only through the process id.
        var listens = reported.Detected is { Listening.IsEmpty: false } || reported.Container is not { Pid: > 0 };
        var since = task.Meta.UpdatedAt;
        var isOver = Holds(task) && (now >= since + trial || now < since);
        return isOver && listens && reported.Serves && reported.Detected == task.Status.Detected
            ? reported
            : reported with
            {
                State = TaskState.Starting,
                Message = ReleasedTexts.LeaderTrial,
                StoredTrial = state.Level < Formats.Version05 ? TrialHolder.None : TrialHolder.Leader,
            };
    }
}
