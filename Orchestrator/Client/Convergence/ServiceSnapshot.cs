namespace Orchestrator.Client.Convergence;

internal enum ServiceKind
{
    Replicated,
    Global,
    ReplicatedJob,
    GlobalJob,
}

/// <param name="Desired">the desired number of running tasks, or of completions for a job; unused if global</param>
internal sealed record ServiceSnapshot(string Name, ServiceKind Kind, int Desired)
{
    /// <summary>The managers' verdict.</summary>
    public RolloutDto? Rollout { get; init; }

    /// <summary>The API's value; "" if there is no update.</summary>
    public string UpdateState { get; init; } = "";

    public string UpdateMessage { get; init; } = "";

    public string? UpdateCode { get; init; }

    /// <summary>The update is paused at its canary stage, not by a failure.</summary>
    public bool IsCanary { get; init; }

    /// <summary>The time of a job's first run; null if the job has already run or is not scheduled.</summary>
    public DateTimeOffset? FirstRunAt { get; init; }

    public bool IsScheduled { get; init; }

    public bool HasFailedAsOneShot { get; init; }

    /// <summary>The tasks with the current spec, including those that have ended.</summary>
    public IReadOnlyList<ObservedTask> Tasks { get; init; } = [];

    /// <summary>The tasks with another spec.</summary>
    public IReadOnlyList<ObservedTask> Outdated { get; init; } = [];

    /// <summary>Names of the nodes that are not down, by id.</summary>
    public IReadOnlyDictionary<string, string> Nodes { get; init; } = ImmutableDictionary<string, string>.Empty;

    public bool WaitsForJob => UpdateCode == UpdateStatusDto.Held;

    /// <summary>The update has ended without a node that accepts no new task. Its message names that node.</summary>
    public bool KeepsOldTask => IsGlobal && UpdateState is "completed" or "rollback_completed"
        && Outdated.Any(task => task.ShouldRun && IsUnfinishedOnLiveNode(task));

    public bool IsUnverified => UpdateCode == UpdateStatusDto.Unverified;

    public bool IsAnalyzed => UpdateCode is UpdateStatusDto.CanaryAnalysis or UpdateStatusDto.CanaryPromoted;

    public bool IsJob => Kind is ServiceKind.ReplicatedJob or ServiceKind.GlobalJob;

    public bool IsGlobal => Kind is ServiceKind.Global or ServiceKind.GlobalJob;

    /// <summary>False for a task on a down node, which gets replaced, unless it is a finished replica.</summary>
    public bool IsStateKnown(ObservedTask task) =>
        task.NodeId.Length == 0 || Nodes.ContainsKey(task.NodeId) || (!IsGlobal && task.HasFinished);

    public bool IsUnfinishedOnLiveNode(ObservedTask task) => Nodes.ContainsKey(task.NodeId) && task.IsUnfinished;

    /// <summary>Whether the task has exited and is not restarted. False while an outdated task should run in its slot,
    /// as during a rollback. The exited task is then from before the update, and the slot will get a new one.</summary>
    public bool HasEndedForGood(ObservedTask task) => task.DesiredState == "shutdown" && task.HasExited
        && !Outdated.Any(other => other.Slot == task.Slot && other.ShouldRun);
}
