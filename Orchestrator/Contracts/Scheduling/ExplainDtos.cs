using System.Text.Json.Serialization;

namespace Orchestrator.Contracts;

// Property names are released JSON fields, so they cannot change where they differ from the usual term.
/// <summary>Explains a service's failing and pending tasks, and where its next task would be placed.</summary>
public sealed record ServiceExplanationDto
{
    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>The number of pending tasks of the explained revision.</summary>
    public int Waiting { get; set; }

    /// <summary>When the oldest pending task was created.</summary>
    public DateTimeOffset? WaitingSince { get; set; }

    /// <summary>The error of the oldest pending task; null before its first scheduling attempt.</summary>
    public string? Err { get; set; }

    public PlacementDecisionDto Next { get; set; } = new();

    /// <summary>The tasks with the most failures that have not recovered yet; null if there are none.</summary>
    public IReadOnlyList<FailingTaskDto>? Failing { get; set; }

    public int FailingTasks { get; set; }

    /// <summary>The first few tasks that an error keeps out of load balancing; null if there are none.</summary>
    public IReadOnlyList<UnreadyTaskDto>? Unready { get; set; }

    public int UnreadyTasks { get; set; }

    /// <summary>Nodes whose routing mesh cannot serve a port, as in a port conflict; null if there are none.</summary>
    public IReadOnlyList<ClosedPortsDto>? Closed { get; set; }

    /// <summary>Null if it has none.</summary>
    public IReadOnlyList<ProblemDto>? Problems { get; set; }

    /// <summary>Whether its domains work, and why not; null if it has none.</summary>
    public IReadOnlyList<FindingDto>? Domains { get; set; }

    /// <summary>Null unless the service is autoscaled.</summary>
    public AutoscalingDto? Autoscaling { get; set; }
}

public sealed record FailingTaskDto
{
    /// <summary>The last failed task; null if it is no longer in the task history.</summary>
    [JsonPropertyName("TaskID")]
    public string? TaskId { get; set; }

    public string Name { get; set; } = "";

    /// <summary>The state of the slot's current task.</summary>
    public string State { get; set; } = "";

    /// <summary>The number of consecutive failures.</summary>
    public int Times { get; set; }

    /// <summary>When the most recent failure occurred.</summary>
    public DateTimeOffset? Since { get; set; }

    public string? Node { get; set; }

    public string? Err { get; set; }

    /// <summary>When the replacement may start, possibly in the past; null without an automatic restart.</summary>
    public DateTimeOffset? Again { get; set; }
}

public sealed record UnreadyTaskDto
{
    public string Name { get; set; } = "";

    public string Err { get; set; } = "";
}

public sealed record ClosedPortsDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>The port conflict, such as <c>tcp/80 nginx (812)</c>, or why the node supports no networks.</summary>
    public string Why { get; set; } = "";
}

public sealed record TaskExplanationDto
{
    [JsonPropertyName("TaskID")]
    public string TaskId { get; set; } = "";

    public string Name { get; set; } = "";

    public string State { get; set; } = "";

    public string DesiredState { get; set; } = "";

    public DateTimeOffset Since { get; set; }

    public string? Err { get; set; }

    /// <summary>The task's node, and whether that node is still eligible; null until the task is assigned.</summary>
    public NodeVerdictDto? Node { get; set; }

    /// <summary>The placement decision for a pending task.</summary>
    public PlacementDecisionDto? Next { get; set; }

    /// <summary>Set if the task or its predecessor in the slot has failed; null once it runs stably.</summary>
    public FailingTaskDto? Failing { get; set; }
}

/// <summary>Explains a node's reservations, and which pending tasks it could accept.</summary>
public sealed record NodeExplanationDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public string State { get; set; } = "";

    public string Availability { get; set; } = "";

    /// <summary>Null if it has none.</summary>
    public IReadOnlyList<ProblemDto>? Problems { get; set; }

    public int Tasks { get; set; }

    public NodeResourcesDto Reserved { get; set; } = new();

    /// <summary>The resources that can be reserved on the node.</summary>
    public NodeResourcesDto Capacity { get; set; } = new();

    /// <summary>Null from an older manager.</summary>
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

/// <summary>A dry run of the placement of a new service's tasks.</summary>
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

    public IReadOnlyList<string>? Warnings { get; set; }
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

    /// <summary>The number of nodes in the cluster.</summary>
    public int Nodes { get; set; }

    /// <summary>The number of feasible nodes, which pass all filters.</summary>
    public int Fitting { get; set; }

    /// <summary>The number of best nodes that are tied, and so equally likely to be chosen.</summary>
    public int Alike { get; set; }

    /// <summary>Best first.</summary>
    public IReadOnlyList<NodeVerdictDto> Best { get; set; } = [];

    public IReadOnlyList<FilterRefusalsDto> Refusals { get; set; } = [];

    /// <summary>The number of eligible or rejected nodes that are not listed.</summary>
    public int LeftOut { get; set; }

    /// <summary>The error that a pending task would show; null if a node is eligible.</summary>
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

    /// <summary>Only for an eligible node.</summary>
    public NodeScoreDto? Score { get; set; }

    /// <summary>The first filter that rejected the node.</summary>
    public string? Filter { get; set; }

    /// <summary>What the task requires, and what the node has.</summary>
    public string? Detail { get; set; }

    public string? Remedy { get; set; }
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

public sealed record UsualTaskUsageDto
{
    public double Cpus { get; set; }

    public long MemoryBytes { get; set; }

    /// <summary>In the busier direction.</summary>
    public long NetworkBytesPerSecond { get; set; }
}
