namespace Orchestrator.Core.Model;

/// <summary>The rollout of a <see cref="StackRevision"/>, like a Helm upgrade. The leader sets its outcome.</summary>
[MessagePackObject]
public sealed record Deployment
{
    [Key(0)] public DeploymentState State { get; init; }

    /// <summary>Reset when a client deploys the same objects again.</summary>
    [Key(1)] public DateTimeOffset StartedAt { get; init; }

    /// <summary>The names of the services that must become ready in their recorded versions.</summary>
    [Key(2)] public ImmutableArray<string> Services { get; init; } = [];

    /// <summary>Pruned once the services are ready. The revision does not record these objects.</summary>
    [Key(3)] public ImmutableArray<PlannedRemoval> Removals { get; init; } = [];

    /// <summary>The services were all ready once, even if deploying the same objects again has failed.</summary>
    [Key(4)] public bool WasReady { get; init; }

    /// <summary>The reason for a failure.</summary>
    [Key(5)] public string Message { get; init; } = "";

    /// <summary>The number of the revision that has superseded it.</summary>
    [Key(6)] public ulong? Successor { get; init; }

    /// <summary>One for each object that was still in use, and so was not pruned.</summary>
    [Key(7)] public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>The services whose volumes must get the uploaded project files. Another service may keep an upload that
    /// no volume has taken, as after the user has moved the local files away.</summary>
    [Key(8)] public ImmutableArray<string> UploadServices { get; init; } = [];

    /// <summary>How to remedy the failure; empty if its cause is not known.</summary>
    [Key(9)] public string Hint { get; init; } = "";

    public bool IsActive => State is DeploymentState.Running or DeploymentState.Pruning;
}

public enum DeploymentState
{
    Running = 0,
    Pruning = 1,
    Succeeded = 2,
    Failed = 3,
    Superseded = 4,
}

[MessagePackObject]
public sealed record PlannedRemoval
{
    [Key(0)] public required Table Table { get; init; }

    [Key(1)] public required string Key { get; init; }
}
