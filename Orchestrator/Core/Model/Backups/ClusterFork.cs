using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>A restore from a cluster backup. The original may still run, as in a test, so the fork has its own identity
/// in backup repositories. Its <see cref="Cluster.Id"/> stays, because certificates contain it.</summary>
[MessagePackObject]
public sealed record ClusterFork
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }
}
