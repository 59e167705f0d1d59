using Orchestrator.Control.Gateway;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions;

/// <summary>
/// Enforces <see cref="Assignment.MinReady"/> (Kubernetes' <c>minReadySeconds</c>) for agents before version 0.4, which
/// ignore it. The leader stores a running task as starting, so it gets no traffic, until it listens on a port and its
/// stored status has been unchanged for that period. The wait survives a change of leader. Pure.
/// </summary>
internal static class LeaderMinReady
{
    public static bool AwaitsMinReady(ServiceTask? task) =>
        task?.Status is { State: TaskState.Starting, MinReady: MinReadyKind.Leader };

    /// <summary>Rebuilds the agent's "running" report from the stored status. The agent sends it only once.</summary>
    public static ReportedStatus ReportOf(ServiceTask task) => new(task.NodeId!.Value, new TaskStatusUpdate
    {
        TaskId = task.Id,
        Status =
            task.Status with { State = TaskState.Running, Message = "started", StoredMinReady = MinReadyKind.None },
    });

    /// <returns>the status to store</returns>
    public static TaskStatus Apply(StateSnapshot state, ServiceTask task, TaskStatus reported, DateTimeOffset now)
    {
        var hasJustStarted = reported.State == TaskState.Running && task.Status.State < TaskState.Running;
        if (!hasJustStarted)
            return reported;
        var isOldAgent =
            state.Node(task.NodeId!.Value)?.Description.Capabilities.HasFlag(AgentCapabilities.DataSafety) == false;
        if (!isOldAgent || MinReadyPeriods.Of(state, task) is not { Ticks: > 0 } period)
            return reported;
        // An agent cannot detect ports without the process id, so such a task is assumed to listen.
        var listens = reported.Detected is { Listening.IsEmpty: false } || reported.Container is not { Pid: > 0 };
        var since = task.Meta.UpdatedAt;
        var hasWaited = AwaitsMinReady(task) && (now >= since + period || now < since); // or the clock was set back
        var hasPassed = hasWaited && listens && reported.IsServing && reported.Detected == task.Status.Detected;
        if (hasPassed)
            return reported;
        return reported with
        {
            State = TaskState.Starting,
            Message = LegacyMessages.LeaderMinReadyWait,
            // Managers before version 0.5 cannot store the kind. TaskStatus.MinReady then derives it from the message.
            StoredMinReady = state.Format < Formats.Version05 ? MinReadyKind.None : MinReadyKind.Leader,
        };
    }
}
