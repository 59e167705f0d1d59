using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Services;

/// <summary>Decides whether a task exit that no manager requested counts as a failure. Pure.</summary>
public static class TaskExits
{
    /// <summary>Whether the task's exit counts against restart attempts, backoff limits and updates.</summary>
    /// <remarks>Also true for a successful exit: the caller decides whether that counts.</remarks>
    public static bool CountsAsFailure(ServiceTask task) =>
        task.Status.State.IsTerminal() && StopRules.Of(CauseOf(task)).IsFailure;

    /// <summary>The task has failed or was rejected, and neither its host nor its engine caused that.</summary>
    public static bool HasFailed(ServiceTask task) =>
        task.Status.State is TaskState.Failed or TaskState.Rejected && CountsAsFailure(task);

    /// <summary>Orphaned tasks count as host events: their node fenced them, never started them, or is lost.</summary>
    public static StopCause CauseOf(ServiceTask ended) => ended.Status
        is { State: TaskState.Orphaned } or { Details.Kind: TaskErrorKind.HostEvent or TaskErrorKind.EngineEvent }
        ? StopCause.HostEvent
        : StopCause.Exited;
}
