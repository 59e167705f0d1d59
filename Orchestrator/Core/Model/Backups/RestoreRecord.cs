namespace Orchestrator.Core.Model;

/// <summary>Records a restore from a cluster backup. The original cluster may still run, so the restored one gets its
/// own ID in backup repositories. <see cref="Cluster.Id"/> does not change, because certificates contain it.</summary>
[MessagePackObject]
public sealed record RestoreRecord
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }
}
