using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>Asks for a token that opens the page.</summary>
public sealed record PageTokenRequestDto
{
    /// <summary>Of its life; 0 = 12 hours.</summary>
    public long Seconds { get; set; }

    /// <summary>It shows, and changes nothing.</summary>
    public bool LooksOnly { get; set; }
}

/// <summary>A token that opens the page.</summary>
public sealed record PageTokenDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public bool LooksOnly { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset ExpiresAt { get; set; }

    /// <summary>All that a browser needs, the token included. Only in the answer that makes it. A secret.</summary>
    public string? Address { get; set; }

    /// <summary>SHA-256 of a certificate that no browser knows, as browsers show it. Only with the address.</summary>
    public string? Fingerprint { get; set; }
}

/// <summary>What the page may do, and for how long.</summary>
public sealed record PageSessionDto
{
    public bool LooksOnly { get; set; }

    public DateTimeOffset ExpiresAt { get; set; }

    /// <summary>Name of the host that answers.</summary>
    public string Node { get; set; } = "";

    /// <summary>The namespace of the request.</summary>
    public string Namespace { get; set; } = "";

    /// <summary>Absent for a token of <c>swarmnet ui</c>, as are the permissions.</summary>
    public string? User { get; set; }

    public IReadOnlyList<string>? Permissions { get; set; }

    /// <summary>The permissions that the user has in all namespaces.</summary>
    public IReadOnlyList<string>? ClusterPermissions { get; set; }
}

/// <summary>A command of <c>swarmnet</c>, to be run by the daemon.</summary>
public sealed record CommandRequestDto
{
    /// <summary><c>["service", "scale", "web=5"]</c>.</summary>
    public IReadOnlyList<string> Arguments { get; set; } = [];

    /// <summary>All that it finds in its folder: content by relative path.</summary>
    public IReadOnlyDictionary<string, byte[]>? Files { get; set; }
}

/// <summary>A piece of what a command says, or its end.</summary>
public sealed record CommandOutputDto
{
    public string? Out { get; set; }

    public string? Error { get; set; }

    /// <summary>The last one has it.</summary>
    public int? ExitCode { get; set; }
}

/// <summary>The cluster at one moment, or what is otherwise since the one before.</summary>
public sealed record WatchDto
{
    [JsonIgnore(Condition = Never)]
    public ulong Index { get; set; }

    /// <summary>It is everything: what was told before does not count any more.</summary>
    public bool Whole { get; set; }

    public IReadOnlyList<NodeDto>? Nodes { get; set; }

    /// <summary>With their status.</summary>
    public IReadOnlyList<ServiceDto>? Services { get; set; }

    public IReadOnlyList<TaskRowDto>? Tasks { get; set; }

    public IReadOnlyList<ReservedDto>? Reserved { get; set; }

    /// <summary><c>nodes/ID</c>, <c>services/ID</c>, <c>tasks/ID</c>.</summary>
    public IReadOnlyList<string>? Gone { get; set; }

    /// <summary>Kinds of which something was made, changed or removed, and which have lists of their own to be asked
    /// for: <c>network</c>, <c>secret</c>, <c>config</c>.</summary>
    public IReadOnlyList<string>? Lists { get; set; }
}

/// <summary>A task in a few words; <c>/tasks/ID</c> says it all.</summary>
public sealed record TaskRowDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    /// <summary><c>web.1</c>.</summary>
    public string Name { get; set; } = "";

    /// <summary>Absent as long as it has none.</summary>
    [JsonPropertyName("NodeID")]
    public string? NodeId { get; set; }

    public string State { get; set; } = "";

    /// <summary>The state that the managers want.</summary>
    public string Desired { get; set; } = "";

    public DateTimeOffset Since { get; set; }

    /// <summary>What goes on.</summary>
    public string? Message { get; set; }

    /// <summary>Why it waits, or failed.</summary>
    public string? Error { get; set; }

    /// <summary>True if it waits because its slot keeps failing; otherwise absent.</summary>
    public bool? CrashLoop { get; set; }

    public int? ExitCode { get; set; }

    public ulong Revision { get; set; }

    /// <inheritdoc cref="TaskStatusDto.Primary"/>
    public bool? Primary { get; set; }
}

/// <summary>What the tasks on a node keep for themselves.</summary>
public sealed record ReservedDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }

    public long Tasks { get; set; }
}
