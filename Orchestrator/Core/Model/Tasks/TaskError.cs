namespace Orchestrator.Core.Model;

/// <summary>The machine-readable form of <see cref="TaskStatus.Error"/>. Code never parses the text.</summary>
[MessagePackObject]
public sealed record TaskError
{
    /// <summary>For no error, and for an error that no decision distinguishes.</summary>
    public static readonly TaskError Other = new();

    [Key(0)] public TaskErrorKind Kind { get; init; }

    /// <summary>The init container or sidecar that has the error; empty for the main container.</summary>
    [Key(1)] public string Container { get; init; } = "";

    [Key(2)] public bool IsOutOfMemory { get; init; }

    /// <summary>The normalized host path that the runtime could not mount; otherwise empty.</summary>
    [Key(3)] public string HostPath { get; init; } = "";

    /// <summary>The health check fails, and only the <see cref="StartGrace"/> keeps the container running.</summary>
    [Key(4)] public bool IsInStartGrace { get; init; }

    /// <summary>The engine's name of a volume with the task's data, which is gone from the node; otherwise empty.
    /// </summary>
    [Key(5)] public string DeletedVolume { get; init; } = "";

    public static TaskError Of(TaskErrorKind kind) => new() { Kind = kind };
}

public enum TaskErrorKind
{
    Other = 0,

    /// <summary>A readiness probe fails, the task does not listen, or a sidecar restarts. Not a normal start.</summary>
    NotReady = 1,

    /// <summary>The main container has exited, and waits for its restart in place.</summary>
    Restarting = 2,

    /// <summary>A shutdown, reboot or crash of the host has ended the task.</summary>
    HostEvent = 3,

    /// <summary>A shutdown, restart or crash of the engine has ended the task.</summary>
    EngineEvent = 4,
}

/// <summary>Who enforces a new task's <see cref="Assignment.MinReady"/> (<c>minReadySeconds</c>), and how.</summary>
public enum MinReadyKind
{
    None = 0,

    /// <summary>The agent reports the task as starting, so it gets no requests.</summary>
    Node = 1,

    /// <summary>Only in older records: the leader stored the task as starting on behalf of its agent.</summary>
    Leader = 2,

    /// <summary>The task already gets requests, but the old task keeps running until the period has ended.</summary>
    WithFallback = 3,
}
