namespace Orchestrator.Core.Model;

/// <summary>Records a restore from a cluster backup. The original cluster may still run, so the restored one gets its
/// own ID in backup repositories. <see cref="Cluster.Id"/> does not change, because certificates contain it.</summary>
[MessagePackObject]
public sealed record RestoreRecord
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>No schedule starts a job or a backup. False after a restore by 0.6 or earlier.</summary>
    [Key(2)] public bool HoldsSchedules { get; init; }

    /// <summary>When a user ended that hold.</summary>
    [Key(3)] public DateTimeOffset? ResumedAt { get; init; }
}
