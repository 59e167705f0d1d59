namespace Orchestrator.Control.Store;

/// <summary>Says in a task's event why the managers stopped it. Every version must derive the same text.</summary>
internal static class StopReasons
{
    /// <returns>null if the task has ended by itself</returns>
    public static string? Of(ServiceTask task, StateSnapshot state)
    {
        // A graceful move may still be waiting when the task stops for another cause.
        if (task.Eviction is { } eviction
            && (!eviction.IsGraceful || task.StopCause is StopCause.Drain or StopCause.Rebalancing))
            return eviction.Reason;
        return task.StopCause switch
        {
            StopCause.Update => state.Service(task.ServiceId)?.UpdateStatus?.State
                is UpdateState.RollbackStarted or UpdateState.RollbackPaused or UpdateState.RollbackCompleted
                ? "the service was rolled back"
                : "the service was updated",
            StopCause.ScaleDown => "the service was scaled down",
            StopCause.Removal => "the service was removed",
            StopCause.NodeLost => "its node was down or removed",
            StopCause.Drain or StopCause.ForcedDrain => "its node was drained",
            StopCause.Rebalancing => "the service was rebalanced",
            StopCause.Constraints => "its node no longer met the placement constraints",
            StopCause.Duplicate => "another task had taken its place",
            StopCause.RunEnded => "its job run had ended",
            _ when task.Status is { State: TaskState.Orphaned, Error.Length: 0 } => task.Status.Message,
            _ => null, // the other causes evict the task, with a reason
        };
    }
}
