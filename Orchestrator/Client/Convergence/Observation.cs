namespace Orchestrator.Client.Convergence;

internal enum ServiceKind
{
    Replicated,
    Global,
    ReplicatedJob,
    GlobalJob,
}

/// <summary>One task that runs the current specification, or ran it.</summary>
internal sealed record ObservedTask(int Slot, string NodeId, string State, string DesiredState)
{
    /// <summary>Why it does not run; "" when nothing is wrong.</summary>
    public string Reason { get; init; } = "";

    public DateTimeOffset CreatedAt { get; init; }
}

/// <summary>A service at one moment.</summary>
/// <param name="Wanted">tasks that should run, or should complete for a job; not used for global ones</param>
internal sealed record Observation(string Name, ServiceKind Kind, int Wanted)
{
    /// <summary>As the API calls it; "" when there is no update.</summary>
    public string UpdateState { get; init; } = "";

    public string UpdateMessage { get; init; } = "";

    /// <inheritdoc cref="UpdateStatusDto.Code"/>
    public string? UpdateCode { get; init; }

    /// <summary>The update waits because that was asked for: its first tasks do well.</summary>
    public bool IsCanary { get; init; }

    /// <summary>Of a job's last run, as the API calls it; "" when there is none, or where nobody says it.</summary>
    public string Outcome { get; init; } = "";

    public string OutcomeMessage { get; init; } = "";

    /// <summary>When a job runs for the first time; null when it has, or none is to come.</summary>
    public DateTimeOffset? FirstDue { get; init; }

    public IReadOnlyList<ObservedTask> Tasks { get; init; } = [];

    /// <summary>Tasks of earlier specifications that still have to be replaced, or to go altogether.</summary>
    public IReadOnlyList<ObservedTask> Former { get; init; } = [];

    /// <summary>Names of the nodes that are not down, by id.</summary>
    public IReadOnlyDictionary<string, string> Nodes { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The managers hold the update back; <see cref="UpdateMessage"/> names the job.</summary>
    public bool IsHeld => UpdateCode == UpdateStatusDto.Held;

    /// <summary>No task has run the new version; <see cref="UpdateMessage"/> says why.</summary>
    public bool IsUnverified => UpdateCode == UpdateStatusDto.Unverified;

    /// <summary><see cref="UpdateMessage"/> has the progress or the result of the canary analysis.</summary>
    public bool IsAnalyzed => UpdateCode is UpdateStatusDto.CanaryAnalysis or UpdateStatusDto.CanaryPromoted;

    public bool IsJob => Kind is ServiceKind.ReplicatedJob or ServiceKind.GlobalJob;

    public bool IsGlobal => Kind is ServiceKind.Global or ServiceKind.GlobalJob;
}
