namespace Orchestrator.Client.Convergence;

internal enum ServiceKind
{
    Replicated,
    Global,
    ReplicatedJob,
    GlobalJob,
}

internal sealed record ObservedTask(int Slot, string NodeId, string State, string DesiredState)
{
    /// <summary>Why the task is not running; "" if there is no error.</summary>
    public string Reason { get; init; } = "";

    public DateTimeOffset CreatedAt { get; init; }
}

/// <param name="Desired">the desired number of running tasks, or of completions for a job; unused if global</param>
internal sealed record ServiceSnapshot(string Name, ServiceKind Kind, int Desired)
{
    /// <summary>The API's value; "" if there is no update.</summary>
    public string UpdateState { get; init; } = "";

    public string UpdateMessage { get; init; } = "";

    public string? UpdateCode { get; init; }

    /// <summary>The update is paused at its canary stage, not by a failure.</summary>
    public bool IsCanary { get; init; }

    /// <summary>The API's outcome of a job's last run; "" if there is no run or none is reported.</summary>
    public string Outcome { get; init; } = "";

    public string OutcomeMessage { get; init; } = "";

    /// <summary>The time of a job's first run; null if the job has already run or is not scheduled.</summary>
    public DateTimeOffset? FirstRunAt { get; init; }

    public IReadOnlyList<ObservedTask> Tasks { get; init; } = [];

    public IReadOnlyList<ObservedTask> Outdated { get; init; } = [];

    /// <summary>Names of the nodes that are not down, by id.</summary>
    public IReadOnlyDictionary<string, string> Nodes { get; init; } = ImmutableDictionary<string, string>.Empty;

    public bool WaitsForJob => UpdateCode == UpdateStatusDto.Held;

    public bool IsUnverified => UpdateCode == UpdateStatusDto.Unverified;

    public bool IsAnalyzed => UpdateCode is UpdateStatusDto.CanaryAnalysis or UpdateStatusDto.CanaryPromoted;

    public bool IsJob => Kind is ServiceKind.ReplicatedJob or ServiceKind.GlobalJob;

    public bool IsGlobal => Kind is ServiceKind.Global or ServiceKind.GlobalJob;
}
