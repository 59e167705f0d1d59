namespace Orchestrator.Core.Model;

// After the handshake, these streams carry the frames of TaskChannel between the client and the agent.

[MessagePackObject]
public sealed record ExecStreamRequest : StreamRequest
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public ImmutableArray<string> Command { get; init; } = [];

    /// <summary><c>NAME=value</c>, in addition to the task's variables.</summary>
    [Key(2)] public ImmutableArray<string> Env { get; init; } = [];

    /// <summary>Empty for the task's working directory.</summary>
    [Key(3)] public string WorkingDir { get; init; } = "";

    /// <summary>Empty for the task's user.</summary>
    [Key(4)] public string User { get; init; } = "";

    [Key(5)] public bool Stdin { get; init; }

    [Key(6)] public bool Tty { get; init; }

    [Key(7)] public int Columns { get; init; }

    [Key(8)] public int Rows { get; init; }

    /// <summary>Empty for the main container.</summary>
    [Key(9)] public string Container { get; init; } = "";

    /// <summary>The command only reads, so an interruption may let a script continue. Its children are killed first,
    /// because PostgreSQL as PID 1 restarts if it inherits one.</summary>
    [Key(10)] public bool KillsChildrenFirst { get; init; }

    // Key 11 is reserved.

    /// <summary>If set, the task's image. Its entrypoint then precedes <see cref="Command"/>, and its own command
    /// replaces an empty one.</summary>
    [Key(12)] public string EntrypointImage { get; init; } = "";
}

/// <summary>Transfers a tar archive from or to a task.</summary>
[MessagePackObject]
public sealed record CopyStreamRequest : StreamRequest
{
    [Key(0)] public required TaskId TaskId { get; init; }

    /// <summary>Absolute. The source of a download, or the destination of an upload.</summary>
    [Key(1)] public string Path { get; init; } = "";

    [Key(2)] public bool IsUpload { get; init; }

    /// <summary>Download the target of <see cref="Path"/> if that is a symbolic link.</summary>
    [Key(3)] public bool FollowsLink { get; init; }

    /// <summary>The name of the uploaded file or directory; empty for an archive that the user supplies.</summary>
    [Key(4)] public string SourceName { get; init; } = "";

    [Key(5)] public bool SourceIsDirectory { get; init; }

    /// <summary>Give uploaded files the owners that the archive names.</summary>
    [Key(6)] public bool KeepsOwners { get; init; }

    /// <inheritdoc cref="ExecStreamRequest.Container"/>
    [Key(7)] public string Container { get; init; } = "";
}

/// <summary>One TCP connection to a port on the task's loopback interface.</summary>
[MessagePackObject]
public sealed record PortStreamRequest : StreamRequest
{
    [Key(0)] public required TaskId TaskId { get; init; }

    [Key(1)] public int Port { get; init; }
}
