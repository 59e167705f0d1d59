using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>What became of a job so far.</summary>
[MessagePackObject]
public sealed record JobStatus
{
    /// <summary>Runs under way, and the last ones that ended; oldest first.</summary>
    [Key(0)] public ImmutableArray<JobRun> Runs { get; init; } = [];

    /// <summary>Every moment of the schedule up to this one has had its run, or was left out on purpose.</summary>
    [Key(1)] public DateTimeOffset? ScheduledUpTo { get; init; }

    /// <summary>Number of the newest run, kept or not; 0 before the first.</summary>
    [Key(2)] public ulong LastRun { get; init; }

    /// <summary>Null before the first run, and when it is not kept any more.</summary>
    public JobRun? Newest => Runs.IsEmpty ? null : Runs[^1];
}

/// <summary>A job's tasks from its start to their end.</summary>
[MessagePackObject]
public sealed record JobRun
{
    /// <summary>1, 2, …</summary>
    [Key(0)] public required ulong Number { get; init; }

    /// <summary>Number of the <see cref="ServiceRevision"/> whose template its tasks run.</summary>
    [Key(1)] public ulong Template { get; init; }

    [Key(2)] public DateTimeOffset StartedAt { get; init; }

    /// <summary>Null while it goes on.</summary>
    [Key(3)] public DateTimeOffset? EndedAt { get; init; }

    [Key(4)] public JobOutcome Outcome { get; init; }

    /// <summary>Why it ended like that; empty when all is well.</summary>
    [Key(5)] public string Message { get; init; } = "";

    /// <summary>The moment of the schedule that it is for; null when somebody asked for it.</summary>
    [Key(6)] public DateTimeOffset? DueAt { get; init; }

    public bool IsOpen => EndedAt is null;
}

public enum JobOutcome
{
    /// <summary>It goes on.</summary>
    Open = 0,
    Complete = 1,
    Failed = 2,

    /// <summary>Something newer took its place.</summary>
    Stopped = 3,
}
