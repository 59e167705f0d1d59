namespace Orchestrator.Core.Model;

/// <summary>Has a node run an empty database server for as long as the stream is open. The manager sends
/// <see cref="FileCount"/> frames with a file, and then polls with empty ones. The agent responds to each poll with a
/// <see cref="TestServerReport"/>. Commands reach the server through exec streams for the task's ID.</summary>
[MessagePackObject]
public sealed record TestServerStreamRequest : StreamRequest
{
    public const int MaxFrameBytes = 4 * 1024 * 1024;

    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Without a poll for this long, the agent removes the server.</summary>
    public static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Not a task of the cluster: only this stream knows its ID.</summary>
    [Key(0)] public required Assignment Task { get; init; }

    /// <summary>The number of the task's secrets and configs.</summary>
    [Key(1)] public int FileCount { get; init; }

    /// <summary>The node refuses the request if it has less memory to spare.</summary>
    [Key(2)] public long MinMemoryBytes { get; init; }

    /// <summary>The node's memory that no task has reserved.</summary>
    [Key(3)] public long MaxMemoryBytes { get; init; }

    /// <summary>The node refuses the request if it has less disk space to spare.</summary>
    [Key(4)] public long MinDiskBytes { get; init; }
}

[MessagePackObject]
public sealed record TestServerInput
{
    [Key(0)] public SecretOrConfigContent? File { get; init; }
}

[MessagePackObject]
public sealed record TestServerReport
{
    [Key(0)] public TestServerState State { get; init; }

    /// <summary>The cause of an end, or the last error in the log of an idle server. Secrets are redacted.</summary>
    [Key(1)] public string Message { get; init; } = "";

    /// <summary>For how long the server has used almost no CPU time, and has written almost nothing.</summary>
    [Key(2)] public TimeSpan IdleTime { get; init; }

    public bool HasEnded => State >= TestServerState.Exited;
}

public enum TestServerState
{
    Starting = 0,

    /// <summary>Listens on a TCP port of all addresses. The temporary server of an initialization does not.</summary>
    Listening = 1,

    /// <summary>Does not listen, and has stopped working, as when it waits for a peer.</summary>
    Idle = 2,

    /// <summary>Has ended by itself, or has exceeded the service's own memory limit.</summary>
    Exited = 3,

    /// <summary>The node could not start the server, or has ended it. That says nothing about the dump.</summary>
    Interrupted = 4,
}
