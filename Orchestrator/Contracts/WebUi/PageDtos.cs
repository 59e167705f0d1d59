namespace Orchestrator.Contracts;

/// <summary>Requests a login token for the web UI, which the API calls "page".</summary>
public sealed record PageTokenRequestDto
{
    /// <summary>The token's lifetime; 0 = 12 hours.</summary>
    public long Seconds { get; set; }

    public bool LooksOnly { get; set; } // read-only access

    /// <summary>The login name on the client's host, for the history. Ignored for an authenticated user.</summary>
    public string? ClientLogin { get; set; }
}

/// <summary>A web UI login token.</summary>
public sealed record PageTokenDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public bool LooksOnly { get; set; } // read-only access

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset ExpiresAt { get; set; }

    /// <summary>The login URL. It contains the token and is secret. Only in the create response.</summary>
    public string? Address { get; set; }

    /// <summary>SHA-256 of an untrusted certificate, as browsers show it. Only in the create response.</summary>
    public string? Fingerprint { get; set; }
}

/// <summary>The permissions and expiry of a web UI session.</summary>
public sealed record PageSessionDto
{
    public bool LooksOnly { get; set; } // read-only access

    public DateTimeOffset ExpiresAt { get; set; }

    /// <summary>The name of the responding host.</summary>
    public string Node { get; set; } = "";

    public string Namespace { get; set; } = "";

    /// <summary>Absent for a token of <c>swarmnet ui</c>.</summary>
    public string? User { get; set; }

    public IReadOnlyList<string>? Permissions { get; set; }

    /// <summary>The permissions that the user has in all namespaces.</summary>
    public IReadOnlyList<string>? ClusterPermissions { get; set; }
}

/// <summary>A command of <c>swarmnet</c>, to be run by the daemon.</summary>
public sealed record CommandRequestDto
{
    /// <summary>For example, <c>["service", "scale", "web=5"]</c>.</summary>
    public IReadOnlyList<string> Arguments { get; set; } = [];

    /// <summary>The files in the command's working directory: content by relative path.</summary>
    public IReadOnlyDictionary<string, byte[]>? Files { get; set; }

    /// <summary>The command prints what it would change, and changes nothing.</summary>
    public bool DryRun { get; set; }

    /// <summary>From a dry run. The command runs only if another dry run has the same result.</summary>
    public string? Plan { get; set; }
}

/// <summary>A chunk of a command's stdout or stderr. Only the last message has the exit code.</summary>
public sealed record CommandOutputDto
{
    public string? Out { get; set; }

    public string? Error { get; set; }

    public int? ExitCode { get; set; }

    /// <summary>With the exit code of a dry run that has succeeded: identifies its result.</summary>
    public string? Plan { get; set; }

    /// <summary>With the exit code of a dry run: the paths that it did not find and the folders that it listed,
    /// relative to the project. The browser repeats the dry run if it has more files there.</summary>
    public IReadOnlyList<string>? Wanted { get; set; }
}

/// <summary>A snapshot of the cluster, or the changes since the previous message.</summary>
public sealed record WatchDto
{
    public ulong Index { get; set; }

    /// <summary>Whether this is a full snapshot, which replaces all earlier messages.</summary>
    public bool Whole { get; set; }

    /// <summary>True while the manager has no quorum, so that its state may be outdated; otherwise absent.</summary>
    public bool? LacksQuorum { get; set; }

    public IReadOnlyList<NodeDto>? Nodes { get; set; }

    /// <summary>Each service includes its status.</summary>
    public IReadOnlyList<ServiceDto>? Services { get; set; }

    public IReadOnlyList<TaskRowDto>? Tasks { get; set; }

    public IReadOnlyList<ReservedDto>? Reserved { get; set; }

    /// <summary>Deleted objects: <c>nodes/ID</c>, <c>services/ID</c>, <c>tasks/ID</c>.</summary>
    public IReadOnlyList<string>? Gone { get; set; }

    /// <summary>Invalidated lists, which the client must fetch again: network, secret or config.</summary>
    public IReadOnlyList<string>? Lists { get; set; }
}

/// <summary>A task summary. <c>/tasks/ID</c> returns the full task.</summary>
public sealed record TaskRowDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    /// <summary>The service name and slot, such as <c>web.1</c>.</summary>
    public string Name { get; set; } = "";

    /// <summary>Absent until the task is assigned to a node.</summary>
    [JsonPropertyName("NodeID")]
    public string? NodeId { get; set; }

    public string State { get; set; } = "";

    public string Desired { get; set; } = "";

    public DateTimeOffset Since { get; set; }

    public string? Message { get; set; }

    /// <summary>Why the task is pending or has failed.</summary>
    public string? Error { get; set; }

    /// <summary>True if the task is in restart backoff because its slot keeps failing; otherwise absent.</summary>
    public bool? CrashLoop { get; set; }

    public int? ExitCode { get; set; }

    public ulong Revision { get; set; }

    /// <inheritdoc cref="TaskStatusDto.Primary"/>
    public bool? Primary { get; set; }
}

/// <summary>The total reservations of the tasks on a node.</summary>
public sealed record ReservedDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }

    public long Tasks { get; set; }
}
