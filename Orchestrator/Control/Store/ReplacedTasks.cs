namespace Orchestrator.Control.Store;

public static class ReplacedTasks
{
    /// <summary>The task that this one replaces; null if there is none, or if it has been deleted.</summary>
    public static ServiceTask? ReplacedTaskOf(this StateSnapshot state, ServiceTask task) =>
        task.Restart is { } restart ? state.Task(restart.Replaces) : null;
}
