namespace Orchestrator.Control.Safety;

/// <summary>Why a task that could keep running is stopped.</summary>
internal enum StopPurpose
{
    /// <summary>A budget of 0 counts as 1. Otherwise the service could never be changed.</summary>
    Update,

    /// <summary>A drain, a rebalancing or a preemption.</summary>
    Eviction,

    /// <summary>A backup or a move. Without a budget, it waits until all other replicas are ready.</summary>
    VolumeCopy,

    /// <summary>
    /// Waits only for a budget, and only until all other replicas are ready. A restored member of a database may not
    /// become ready before the others are restored.
    /// </summary>
    Restore,
}
