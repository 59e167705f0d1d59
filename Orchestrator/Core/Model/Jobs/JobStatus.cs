namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record JobStatus
{
    /// <summary>Active and recently finished runs, oldest first.</summary>
    [Key(0)] public ImmutableArray<JobRun> Runs { get; init; } = [];

    /// <summary>All scheduled times up to this one have been run or deliberately skipped.</summary>
    [Key(1)] public DateTimeOffset? ScheduledUpTo { get; init; }

    /// <summary>The number of the newest run, even if pruned; 0 before the first.</summary>
    [Key(2)] public ulong LastRun { get; init; }

    /// <summary>Null before the first run, and after all runs were pruned.</summary>
    public JobRun? Newest => Runs.IsEmpty ? null : Runs[^1];
}

[MessagePackObject]
public sealed record JobRun
{
    [Key(0)] public required ulong Number { get; init; }

    [Key(1)] public ulong Revision { get; init; }

    [Key(2)] public DateTimeOffset StartedAt { get; init; }

    /// <summary>Null while the run is active.</summary>
    [Key(3)] public DateTimeOffset? EndedAt { get; init; }

    [Key(4)] public JobOutcome Outcome { get; init; }

    /// <summary>The reason for the outcome; empty on success.</summary>
    [Key(5)] public string Message { get; init; } = "";

    /// <summary>The scheduled time; null for a manually started run.</summary>
    [Key(6)] public DateTimeOffset? DueAt { get; init; }

    public bool IsActive => EndedAt is null;
}

public enum JobOutcome
{
    Active = 0,
    Complete = 1,
    Failed = 2,

    /// <summary>A newer run replaced it.</summary>
    Stopped = 3,
}
