using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>What the running tasks of the cluster use now, and what is kept for them.</summary>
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

    [JsonIgnore(Condition = Never)]
    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    [JsonIgnore(Condition = Never)]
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

    /// <summary>What the scheduler keeps for it; 0: nothing.</summary>
    [JsonIgnore(Condition = Never)]
    public AmountsDto Reserved { get; set; } = new();

    /// <summary>What it may use; 0: all.</summary>
    [JsonIgnore(Condition = Never)]
    public AmountsDto Limit { get; set; } = new();

    /// <summary>Absent when its node did not tell.</summary>
    public TaskReadingDto? Use { get; set; }

    /// <summary>The main container and the sidecars. Absent for a single container with the default name.</summary>
    public IReadOnlyList<ContainerUsageDto>? Containers { get; set; }
}

public sealed record ContainerUsageDto
{
    public string Name { get; set; } = "";

    [JsonIgnore(Condition = Never)]
    public AmountsDto Reserved { get; set; } = new();

    [JsonIgnore(Condition = Never)]
    public AmountsDto Limit { get; set; } = new();

    /// <summary>Absent when it does not run. The task's network traffic is counted for its main container.</summary>
    public TaskReadingDto? Use { get; set; }
}

public sealed record AmountsDto
{
    [JsonIgnore(Condition = Never)]
    [JsonPropertyName("NanoCPUs")]
    public long NanoCpus { get; set; }

    [JsonIgnore(Condition = Never)]
    public long MemoryBytes { get; set; }
}

/// <summary>One look at a task. Sums are since its start.</summary>
public sealed record TaskReadingDto
{
    /// <summary>By the clock of its node.</summary>
    public DateTimeOffset ReadAt { get; set; }

    [JsonIgnore(Condition = Never)]
    [JsonPropertyName("CPUNanoseconds")]
    public long CpuNanoseconds { get; set; }

    [JsonIgnore(Condition = Never)]
    public long MemoryBytes { get; set; }

    [JsonIgnore(Condition = Never)]
    public long Processes { get; set; }

    /// <summary>Absent when nobody tells, as the others.</summary>
    public long? ReadBytes { get; set; }

    public long? WrittenBytes { get; set; }

    /// <summary>Absent also when it has no network of its own.</summary>
    public long? ReceivedBytes { get; set; }

    public long? SentBytes { get; set; }
}
