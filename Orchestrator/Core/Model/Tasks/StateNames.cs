namespace Orchestrator.Core.Model;

public static class StateNames
{
    public static string Name(this NodeRole role) => role switch
    {
        NodeRole.Worker => "worker",
        NodeRole.Manager => "manager",
    };

    public static string Name(this Availability availability) => availability switch
    {
        Availability.Active => "active",
        Availability.Pause => "pause",
        Availability.Drain => "drain",
    };

    public static string Name(this NodeState state) => state switch
    {
        NodeState.Unknown => "unknown",
        NodeState.Down => "down",
        NodeState.Ready => "ready",
        NodeState.Disconnected => "disconnected",
    };

    public static string Name(this UpdateState state) => state switch
    {
        UpdateState.Updating => "updating",
        UpdateState.Paused => "paused",
        UpdateState.Completed => "completed",
        UpdateState.RollbackStarted => "rollback_started",
        UpdateState.RollbackPaused => "rollback_paused",
        UpdateState.RollbackCompleted => "rollback_completed",
    };
}
