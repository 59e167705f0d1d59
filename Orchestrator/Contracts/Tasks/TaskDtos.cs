using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

public sealed record TaskDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }

    public string? Name { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Labels { get; set; }

    public TaskSpecDto Spec { get; set; } = new();

    [JsonPropertyName("ServiceID")]
    public string? ServiceId { get; set; }

    [JsonIgnore(Condition = WhenWritingDefault)]
    public int Slot { get; set; }

    [JsonPropertyName("NodeID")]
    public string? NodeId { get; set; }

    public TaskStatusDto Status { get; set; } = new();

    public string? DesiredState { get; set; }

    /// <summary>The cluster networks on which the task has addresses.</summary>
    public IReadOnlyList<TaskNetworkDto>? NetworksAttachments { get; set; }

    public IReadOnlyList<GenericResourceDto>? GenericResources { get; set; }

    public ObjectVersionDto? JobIteration { get; set; }

    /// <summary>Always null: there are no cluster volumes.</summary>
    [JsonIgnore(Condition = Never)]
    public IReadOnlyList<string>? Volumes { get; set; }
}

public sealed record TaskStatusDto
{
    public DateTimeOffset Timestamp { get; set; }

    public string? State { get; set; }

    public string? Message { get; set; }

    public string? Err { get; set; }

    /// <summary>Not in Docker's API: true if the main container has exited and waits for a restart in place.</summary>
    public bool? Restarting { get; set; }

    /// <summary>Not in Docker's API: an informational message, such as the use of a cached image.</summary>
    public string? Notice { get; set; }

    /// <summary>Not in Docker's API: true if <see cref="Notice"/> names a volume without its uploaded files.</summary>
    public bool? UploadsNotApplied { get; set; }

    /// <summary>Not in Docker's API: the limit that keeps an update or a drain from stopping the task.</summary>
    public string? StopBlockedBy { get; set; }

    /// <summary>Not in Docker's API: only for a task on a drained node, in a list that is filtered by node.</summary>
    public TaskDrainDto? Drain { get; set; }

    /// <summary>Not in Docker's API: whether the task is its service's primary; absent without a role probe.</summary>
    public bool? Primary { get; set; }

    public ContainerStatusDto? ContainerStatus { get; set; }

    /// <summary>Not in Docker's API: the init containers and sidecars.</summary>
    public IReadOnlyList<PodContainerStatusDto>? Containers { get; set; }

    public PortStatusDto PortStatus { get; set; } = new();
}

/// <summary>The managers' verdict on a task of a drained node. The drain is complete when all tasks are done.</summary>
public sealed record TaskDrainDto
{
    public const string Leaving = "leaving";
    public const string Blocked = "blocked";
    public const string Done = "done";

    /// <summary>leaving, blocked or done. No deadline will stop a blocked task.</summary>
    public string State { get; set; } = "";

    /// <summary>Why the task remains, as a phrase that follows its name.</summary>
    public string? Message { get; set; }

    /// <summary>The obstacle, if the task is blocked.</summary>
    public string? BlockedBy { get; set; }
}

public sealed record ContainerStatusDto
{
    [JsonPropertyName("ContainerID")]
    public string ContainerId { get; set; } = "";

    [JsonPropertyName("PID")]
    public int Pid { get; set; }

    public int ExitCode { get; set; }
}

/// <summary>Host-mode ports with the numbers that are bound.</summary>
public sealed record PortStatusDto
{
    public IReadOnlyList<PortConfigDto>? Ports { get; set; }
}
