namespace Orchestrator.Core.Model;

/// <summary>
/// Stops a task's containers while a backup, restore or move has locked its volumes (<see cref="VolumeLock"/>). The
/// task keeps its state, its resources and its containers, so its node can resume it without a manager.
/// </summary>
[MessagePackObject]
public sealed record Suspension
{
    /// <summary>The sequence number. After a node has resumed the task, it ignores this suspension.</summary>
    [Key(0)] public int Number { get; init; }

    [Key(1)] public required string Reason { get; init; }

    /// <summary>When the suspension was requested, by the leader's clock.</summary>
    [Key(2)] public DateTimeOffset At { get; init; }

    /// <summary>The node resumes the task this long after <see cref="SuspensionStatus.Since"/>.</summary>
    [Key(3)] public TimeSpan Limit { get; init; }

    /// <summary>The <see cref="Volume.EngineName"/> of each locked volume on the task's node.</summary>
    [Key(4)] public ImmutableArray<string> Volumes { get; init; } = [];

    /// <returns>null if the node has not begun this suspension</returns>
    public SuspensionPhase? PhaseIn(TaskStatus status) =>
        status.Suspension?.Number == Number ? status.Suspension.Phase : null;
}

/// <summary>A node's progress with the latest <see cref="Suspension"/> that it has begun.</summary>
[MessagePackObject]
public sealed record SuspensionStatus
{
    [Key(0)] public int Number { get; init; }

    [Key(1)] public SuspensionPhase Phase { get; init; }

    /// <summary>When the node began to stop the task, by the node's clock.</summary>
    [Key(2)] public DateTimeOffset Since { get; init; }

    [Key(3)] public bool WasKilled { get; init; }
}

public enum SuspensionPhase
{
    Stopping = 0,
    Stopped = 1,

    /// <summary>Recorded before any container starts again.</summary>
    Resumed = 2,
}
