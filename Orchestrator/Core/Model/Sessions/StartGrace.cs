namespace Orchestrator.Core.Model;

/// <summary>When a failing health check does not stop a task that has yet to become healthy. A program that is killed
/// while it fills a new volume may start again with part of the data, and pass its check.</summary>
[MessagePackObject]
public sealed record StartGrace
{
    /// <summary>Counts from the container's start.</summary>
    [Key(0)] public TimeSpan Limit { get; init; }

    /// <summary>The mounts that count if they are new. Mounts at an image's <c>VOLUME</c> count too.</summary>
    [Key(1)] public ImmutableArray<string> Targets { get; init; } = [];

    /// <summary>No update is in progress, and the replica has not run on this node. Otherwise a volume may be empty
    /// only because the service never writes to it, so it counts only once the task has written there.</summary>
    [Key(2)] public bool IsFirstOnNode { get; init; }

    /// <summary>The grace also applies to existing data when the task resumes after a suspension.</summary>
    [Key(3)] public bool CoversResume { get; init; }
}
