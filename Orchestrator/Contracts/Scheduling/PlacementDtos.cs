namespace Orchestrator.Contracts;

/// <summary>A dry run of the placement of a new service's tasks.</summary>
/// <remarks>The names in this file are a released API. "Pushed out" means preempted, "alike" means tied, a "refusal"
/// is a filter's rejection of a node, a "wish" is a soft constraint, and a "branch" is a topology domain.</remarks>
public sealed record PlacementPlanDto
{
    /// <summary>The number of simulated tasks: all of them, up to a limit.</summary>
    public int Tasks { get; set; }

    public int Placed { get; set; }

    public IReadOnlyList<PlannedNodeDto> Nodes { get; set; } = [];

    /// <summary>The decision for the first task that cannot be placed, or for the first task if all fit.</summary>
    public PlacementDecisionDto Next { get; set; } = new();

    /// <summary>The immediate preemptions, one entry per otherwise unschedulable task; null if none.</summary>
    public IReadOnlyList<PushedOutDto>? PushedOut { get; set; }

    public IReadOnlyList<DefaultDto>? Defaults { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }

    /// <summary>Those warnings that name a port which a node's firewall closes; null if none.</summary>
    public IReadOnlyList<string>? ClosedPorts { get; set; }
}

/// <summary>The tasks that would be preempted on one node.</summary>
public sealed record PushedOutDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>Tasks of lower priority, such as <c>web.1</c>.</summary>
    public IReadOnlyList<string> Tasks { get; set; } = [];
}

public sealed record PlannedNodeDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public int Tasks { get; set; }
}

/// <summary>Where the scheduler would place one task now, and why.</summary>
public sealed record PlacementDecisionDto
{
    /// <summary><c>spread</c>, <c>binpack</c>, <c>random</c> or <c>usage</c>.</summary>
    public string Strategy { get; set; } = "";

    /// <summary>The spread preferences, which apply before individual nodes are compared; outermost first.</summary>
    public IReadOnlyList<string>? SpreadOver { get; set; }

    /// <summary>Only with the usage strategy, for a service that has samples.</summary>
    public UsualTaskUsageDto? TaskUsage { get; set; }

    public int Nodes { get; set; }

    /// <summary>The number of nodes that fit the task, which means that they pass all filters.</summary>
    public int Fitting { get; set; }

    /// <summary>The number of best nodes that are tied, and so equally likely to be chosen.</summary>
    public int Alike { get; set; }

    /// <summary>Best first.</summary>
    public IReadOnlyList<NodeVerdictDto> Best { get; set; } = [];

    public IReadOnlyList<FilterRefusalsDto> Refusals { get; set; } = [];

    /// <summary>The number of nodes that are omitted from <see cref="Best"/> and <see cref="Refusals"/>.</summary>
    public int LeftOut { get; set; }

    /// <summary>The error that a pending task would show; null if a node fits.</summary>
    public string? Reason { get; set; }
}

/// <summary>The nodes for which this filter was the first to reject the task.</summary>
public sealed record FilterRefusalsDto
{
    public string Filter { get; set; } = "";

    public int Nodes { get; set; }

    public string Summary { get; set; } = "";

    /// <summary>Describes the events that trigger another scheduling attempt.</summary>
    public string Wakes { get; set; } = "";

    public IReadOnlyList<NodeVerdictDto> Shown { get; set; } = [];
}

public sealed record NodeVerdictDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public bool Fits { get; set; }

    /// <summary>Only for a node that fits.</summary>
    public NodeScoreDto? Score { get; set; }

    /// <summary>The first filter that rejected the node.</summary>
    public string? Filter { get; set; }

    /// <summary>What the task requires, and what the node has.</summary>
    public string? Detail { get; set; }

    public string? Remedy { get; set; }

    /// <summary>The arguments of <c>swarmnet</c>; absent unless the remedy is a command.</summary>
    public IReadOnlyList<string>? RemedyArguments { get; set; }
}

/// <summary>The criteria by which nodes are ranked, the most significant first.</summary>
public sealed record NodeScoreDto
{
    /// <summary>The service's recent failures on the node, once there are enough to affect the ranking.</summary>
    public int Failures { get; set; }

    /// <summary>The number of violated soft constraints and soft affinities.</summary>
    public int UnmetWishes { get; set; }

    /// <summary>For each spread preference, the number of the service's tasks in the node's topology domain.</summary>
    public IReadOnlyList<int>? TasksInBranches { get; set; }

    public int TasksOfService { get; set; }

    /// <summary>The sum of the reserved percentages after placement, for CPU and memory if requested.</summary>
    public double ReservedPercent { get; set; }

    /// <summary>Only with the usage strategy.</summary>
    public LoadScoreDto? Load { get; set; }

    public int Tasks { get; set; }
}

/// <summary>The score by which the usage strategy ranks a node, and its inputs.</summary>
public sealed record LoadScoreDto
{
    /// <summary>Includes the new task, the weights, and the penalty for the service's replicas on the node.</summary>
    public double Percent { get; set; }

    /// <summary>Predicted without the task, as are memory and network.</summary>
    public double CpuPercent { get; set; }

    public double MemoryPercent { get; set; }

    public double NetworkPercent { get; set; }

    public int Replicas { get; set; }

    public double Weight { get; set; }

    /// <summary>The node has no samples, so its usage is estimated from its tasks.</summary>
    public bool Estimated { get; set; }
}

/// <summary>The measured average usage of one task of the service.</summary>
public sealed record UsualTaskUsageDto
{
    public double Cpus { get; set; }

    public long MemoryBytes { get; set; }

    /// <summary>In the busier direction.</summary>
    public long NetworkBytesPerSecond { get; set; }
}
