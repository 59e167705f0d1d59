namespace Orchestrator.Core.Model;

/// <summary>The values of the label <c>swarmnet.run</c>.</summary>
public enum RunPolicy
{
    OnChange,
    EveryRelease,

    /// <summary>The service may be a server, so nothing waits for its end. See <c>FinishedServices</c>.</summary>
    IfFinished,
}

/// <summary>The runs of a one-shot: a service whose completion another one awaits, or that states
/// <c>swarmnet.run</c>.</summary>
[MessagePackObject]
public sealed record OneShotStatus
{
    /// <summary>Oldest first.</summary>
    [Key(0)] public ImmutableArray<OneShotRun> Runs { get; init; } = [];

    /// <summary>A release has stored a spec that must not run. No task starts or is retried, a running one may finish,
    /// and dependents do not wait. A change of the work or of the replicas ends the hold.</summary>
    [Key(1)] public bool IsHeld { get; init; }

    /// <summary>The digests that deployments have reported since the last run, in the form of
    /// <see cref="OneShotRun.Files"/>. A run that no deployment starts sees these files.</summary>
    [Key(2)] public ImmutableSortedDictionary<string, string> ReportedFiles { get; init; } = StringMap.Empty;
}

[MessagePackObject]
public sealed record OneShotRun
{
    /// <summary>The service revision with the run's spec, image, secrets and configs. A digest of them would change
    /// with the serialization of a later version.</summary>
    [Key(0)] public required ulong Revision { get; init; }

    /// <summary>The <see cref="Model.JobRun.Number"/> if the one-shot has the mode of a job; otherwise 0.</summary>
    [Key(1)] public ulong JobRun { get; init; }

    [Key(2)] public DateTimeOffset RequestedAt { get; init; }

    /// <summary>Null while the outcome is Active.</summary>
    [Key(3)] public DateTimeOffset? EndedAt { get; init; }

    [Key(4)] public JobOutcome Outcome { get; init; }

    /// <summary>Why a release has started it; empty if a command on the service itself has.</summary>
    [Key(5)] public string Reason { get; init; } = "";

    /// <summary>The digest of each mounted project path, by the mount's source.</summary>
    [Key(6)] public ImmutableSortedDictionary<string, string> Files { get; init; } = StringMap.Empty;

    /// <summary>The data that the run has left: by a mount's source, the comma-separated identities of its copies.
    /// It covers the one-shot and its dependencies, and is empty until the run has ended.</summary>
    [Key(7)] public ImmutableSortedDictionary<string, string> Data { get; init; } = StringMap.Empty;

    /// <summary>The stack has returned to a version from before this run.</summary>
    [Key(8)] public bool IsAbandoned { get; init; }
}
