namespace Orchestrator.Core.Model;

/// <summary>Why a task stops. <c>StopRules</c> defines what each cause waits for.</summary>
public enum StopCause
{
    /// <summary>An older record has only a message, which matches no cause that affects a decision.</summary>
    Unknown = 0,

    /// <summary>The task ended by itself, or failed a probe.</summary>
    Exited = 1,

    HostEvent = 2,

    NodeLost = 3,

    /// <summary>An update, a rollback or the rotation of a secret.</summary>
    Update = 4,

    Drain = 5,

    /// <summary>The drain deadline has passed, or the task is a job or a global task without protected data.</summary>
    ForcedDrain = 6,

    Rebalancing = 7,

    Constraints = 8,

    /// <summary>The node no longer has the resources that its tasks have reserved.</summary>
    Capacity = 9,

    /// <summary>For a task of higher priority, or for another namespace's guaranteed capacity.</summary>
    Preemption = 10,

    MemoryPressure = 11,

    ScaleDown = 12,

    Removal = 13,

    /// <summary>A user deleted the pod.</summary>
    Deletion = 14,

    Duplicate = 15,

    RunEnded = 16,

    /// <summary>The task whose network or volumes it shares has stopped.</summary>
    OwnerStopped = 17,

    /// <summary>A backup or a move of its volume.</summary>
    VolumeCopy = 18,

    Restore = 19,

    /// <summary>A volume move or restore has taken the task out of service and now needs a new container.</summary>
    VolumeCutover = 20,

    /// <summary>The task's volume was replaced, so the copy that it mounts on its node is stale.</summary>
    OutdatedCopy = 21,
}
