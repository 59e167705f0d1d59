namespace Orchestrator.Contracts;

/// <summary>Current resource usage and reservations of the cluster's running tasks.</summary>
public sealed record UsageDto
{
    public IReadOnlyList<NodeCapacityDto> Nodes { get; set; } = [];

    public IReadOnlyList<TaskUsageDto> Tasks { get; set; } = [];
}

public sealed record NodeCapacityDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Hostname { get; set; } = "";

    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }
}

public sealed record TaskUsageDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    /// <summary><c>web.1</c>.</summary>
    public string Name { get; set; } = "";

    public string Service { get; set; } = "";

    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    /// <summary>The task's reservation; 0 = none.</summary>
    public AmountsDto Reserved { get; set; } = new();

    /// <summary>The task's limit; 0 = unlimited.</summary>
    public AmountsDto Limit { get; set; } = new();

    /// <summary>Absent if the task's node reported no usage.</summary>
    public TaskReadingDto? Use { get; set; }

    /// <summary>The main container and the sidecars. Absent for a single container with the default name.</summary>
    public IReadOnlyList<ContainerUsageDto>? Containers { get; set; }
}

public sealed record ContainerUsageDto
{
    public string Name { get; set; } = "";

    public AmountsDto Reserved { get; set; } = new();

    public AmountsDto Limit { get; set; } = new();

    /// <summary>Absent if the container is not running. Network traffic is counted for the main container.</summary>
    public TaskReadingDto? Use { get; set; }
}

public sealed record AmountsDto
{
    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    public long MemoryBytes { get; set; }
}

/// <summary>One usage sample of a task. Counters are cumulative since the task started.</summary>
public sealed record TaskReadingDto
{
    /// <summary>By the node's clock.</summary>
    public DateTimeOffset ReadAt { get; set; }

    [JsonPropertyName("CPUNanoseconds")]
    public long CpuNanoseconds { get; set; }

    public long MemoryBytes { get; set; }

    public long Processes { get; set; }

    /// <summary>Absent if not reported, like the other I/O counters.</summary>
    public long? ReadBytes { get; set; }

    public long? WrittenBytes { get; set; }

    /// <summary>Also absent if the task has no network of its own.</summary>
    public long? ReceivedBytes { get; set; }

    public long? SentBytes { get; set; }
}
