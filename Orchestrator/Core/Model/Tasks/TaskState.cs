namespace Orchestrator.Core.Model;

/// <summary>
/// A task's lifecycle states, in order. The observed state only increases. The desired state uses <see cref="Ready"/>,
/// <see cref="Running"/>, <see cref="Complete"/>, <see cref="Shutdown"/> and <see cref="Remove"/>.
/// The numbers match Swarm mode's, and are stored on disk.
/// </summary>
public enum TaskState
{
    New = 0,
    Pending = 64,
    Assigned = 192,
    Accepted = 256,
    Preparing = 320,
    Ready = 384,
    Starting = 448,
    Running = 512,
    Complete = 576,
    Shutdown = 640,
    Failed = 704,
    Rejected = 768,
    Remove = 800,
    Orphaned = 832,
}

public static class TaskStates
{
    /// <summary>The task has ended, or will never run. It can only be removed.</summary>
    public static bool IsTerminal(this TaskState state) => state > TaskState.Running;

    /// <summary>The task is placed and has not ended, so its reservations count against its node.</summary>
    public static bool HoldsResources(this TaskState state) => state is >= TaskState.Assigned and <= TaskState.Running;

    /// <summary>The state's name in the API and in tables.</summary>
    public static string Name(this TaskState state) => state switch
    {
        TaskState.New => "new",
        TaskState.Pending => "pending",
        TaskState.Assigned => "assigned",
        TaskState.Accepted => "accepted",
        TaskState.Preparing => "preparing",
        TaskState.Ready => "ready",
        TaskState.Starting => "starting",
        TaskState.Running => "running",
        TaskState.Complete => "complete",
        TaskState.Shutdown => "shutdown",
        TaskState.Failed => "failed",
        TaskState.Rejected => "rejected",
        TaskState.Remove => "remove",
        TaskState.Orphaned => "orphaned",
    };
}
