namespace Orchestrator.Contracts;

/// <summary>Explains a node's reservations, and which pending tasks it could accept.</summary>
public sealed record NodeExplanationDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public string State { get; set; } = "";

    /// <summary>When the node entered its state; absent if that is unknown.</summary>
    public DateTimeOffset? Since { get; set; }

    public string Availability { get; set; } = "";

    /// <summary>Null if it has none.</summary>
    public IReadOnlyList<ProblemDto>? Problems { get; set; }

    public int Tasks { get; set; }

    public NodeResourcesDto Reserved { get; set; } = new();

    public NodeResourcesDto Capacity { get; set; } = new();

    public NodeNetworksDto? Networks { get; set; }

    /// <summary>Services with pending tasks, the longest waiting first.</summary>
    public IReadOnlyList<WaitingServiceDto> Waiting { get; set; } = [];

    /// <summary>The number of further services with pending tasks that are not listed.</summary>
    public int LeftOut { get; set; }
}

public sealed record NodeNetworksDto
{
    /// <summary>Why the node does not support cluster networks; null if it does.</summary>
    public string? Err { get; set; }

    /// <summary>The node encrypts its traffic with other nodes that also support encryption.</summary>
    public bool Encrypts { get; set; }

    /// <summary>Published ports that reach no task here, each with the cause: <c>tcp/80 nginx (812)</c>.</summary>
    public IReadOnlyList<string>? ClosedPorts { get; set; }
}

public sealed record WaitingServiceDto
{
    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Name { get; set; } = "";

    public int Tasks { get; set; }

    public DateTimeOffset Since { get; set; }

    public NodeVerdictDto Verdict { get; set; } = new();
}
