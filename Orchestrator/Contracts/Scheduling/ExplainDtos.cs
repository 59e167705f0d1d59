using System.Text.Json.Serialization;

namespace Orchestrator.Contracts;

/// <summary>What would become of the next task of a service.</summary>
public sealed record ServiceExplanationDto
{
    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>Tasks of the revision that is explained that have no node.</summary>
    public int Waiting { get; set; }

    /// <summary>When the oldest of them was made.</summary>
    public DateTimeOffset? WaitingSince { get; set; }

    /// <summary>What the oldest of them says of itself; null before it was tried.</summary>
    public string? Err { get; set; }

    public PlacementDecisionDto Next { get; set; } = new();

    /// <summary>Those that failed most often, of its tasks that have failed and have not run well since; null when all
    /// do.</summary>
    public IReadOnlyList<FailingTaskDto>? Failing { get; set; }

    /// <summary>All of them.</summary>
    public int FailingTasks { get; set; }

    /// <summary>The first tasks that get no connections because of an error; null when there is none.</summary>
    public IReadOnlyList<UnreadyTaskDto>? Unready { get; set; }

    public int UnreadyTasks { get; set; }

    /// <summary>Nodes on which a port that is published on every node does not lead to it; null when there is none.
    /// </summary>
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
    /// <summary>The last that failed; null when it is kept no more.</summary>
    [JsonPropertyName("TaskID")]
    public string? TaskId { get; set; }

    /// <summary><c>web.2</c></summary>
    public string Name { get; set; } = "";

    /// <summary>Of the task that is there now.</summary>
    public string State { get; set; } = "";

    /// <summary>In a row.</summary>
    public int Times { get; set; }

    /// <summary>When it failed last.</summary>
    public DateTimeOffset? Since { get; set; }

    public string? Node { get; set; }

    public string? Err { get; set; }

    /// <summary>When the next may start, or was allowed to; null when no other follows by itself.</summary>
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

    /// <summary>What the node says: <c>tcp/80 nginx (812)</c>, or why it can carry no networks.</summary>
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

    /// <summary>Its own node, and whether that would take it again; null as long as it has none.</summary>
    public NodeVerdictDto? Node { get; set; }

    /// <summary>Of a task that waits for a node.</summary>
    public PlacementDecisionDto? Next { get; set; }

    /// <summary>When it, or who had its place before, has failed; null once it runs well.</summary>
    public FailingTaskDto? Failing { get; set; }
}

/// <summary>What a node holds, and what it would take of that which waits.</summary>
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

    /// <summary>What may be promised there.</summary>
    public NodeResourcesDto Capacity { get; set; } = new();

    /// <summary>Null: an older manager, which does not say it.</summary>
    public NodeNetworksDto? Networks { get; set; }

    /// <summary>Who waits longest comes first.</summary>
    public IReadOnlyList<WaitingServiceDto> Waiting { get; set; } = [];

    /// <summary>Services that wait and are not among those.</summary>
    public int LeftOut { get; set; }
}

/// <summary>What a node says of the cluster's networks.</summary>
public sealed record NodeNetworksDto
{
    /// <summary>Why it carries none; null when it does.</summary>
    public string? Err { get; set; }

    /// <summary>Its traffic with other nodes that can do so too goes encrypted.</summary>
    public bool Encrypts { get; set; }

    /// <summary>Published ports that lead to no task there, each with why: <c>tcp/80 nginx (812)</c>.</summary>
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

/// <summary>Where the tasks of a service would go that is not there yet.</summary>
public sealed record PlacementPlanDto
{
    /// <summary>How many were looked at: all, or as many as the limit is.</summary>
    public int Tasks { get; set; }

    /// <summary>How many of these fit.</summary>
    public int Placed { get; set; }

    public IReadOnlyList<PlannedNodeDto> Nodes { get; set; } = [];

    /// <summary>Of the first task that fits nowhere, after all others; of the very first one when all fit.</summary>
    public PlacementDecisionDto Next { get; set; } = new();

    /// <summary>
    /// Of those that fit nowhere: what would be pushed out at once, each for one of them; null when nothing would.
    /// </summary>
    public IReadOnlyList<PushedOutDto>? PushedOut { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }
}

public sealed record PushedOutDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>Tasks of lower priority, <c>web.1</c>.</summary>
    public IReadOnlyList<string> Tasks { get; set; } = [];
}

public sealed record PlannedNodeDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public int Tasks { get; set; }
}

/// <summary>What the scheduler would do with one task now, and why.</summary>
public sealed record PlacementDecisionDto
{
    /// <summary><c>spread</c>, <c>binpack</c>, <c>random</c> or <c>usage</c>.</summary>
    public string Strategy { get; set; } = "";

    /// <summary>What is spread over before nodes, outermost first.</summary>
    public IReadOnlyList<string>? SpreadOver { get; set; }

    /// <summary>Only with the usage strategy, for a service that has samples.</summary>
    public UsualTaskUsageDto? TaskUsage { get; set; }

    /// <summary>Of the cluster.</summary>
    public int Nodes { get; set; }

    /// <summary>How many would take it.</summary>
    public int Fitting { get; set; }

    /// <summary>So many of the best are as likely as each other.</summary>
    public int Alike { get; set; }

    /// <summary>Best first.</summary>
    public IReadOnlyList<NodeVerdictDto> Best { get; set; } = [];

    public IReadOnlyList<FilterRefusalsDto> Refusals { get; set; } = [];

    /// <summary>Nodes that fit or refuse and are not shown.</summary>
    public int LeftOut { get; set; }

    /// <summary>As a waiting task tells it; null when a node fits.</summary>
    public string? Reason { get; set; }
}

/// <summary>Nodes that the same filter refused first.</summary>
public sealed record FilterRefusalsDto
{
    public string Filter { get; set; } = "";

    public int Nodes { get; set; }

    public string Summary { get; set; } = "";

    /// <summary>What would let it try again, in words.</summary>
    public string Wakes { get; set; } = "";

    public IReadOnlyList<NodeVerdictDto> Shown { get; set; } = [];
}

public sealed record NodeVerdictDto
{
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Name { get; set; } = "";

    public bool Fits { get; set; }

    /// <summary>Of a node that fits.</summary>
    public NodeScoreDto? Score { get; set; }

    /// <summary>The first that refused.</summary>
    public string? Filter { get; set; }

    /// <summary>What was asked for, and what the node has.</summary>
    public string? Detail { get; set; }

    /// <summary>What would make it fit.</summary>
    public string? Remedy { get; set; }
}

/// <summary>What nodes are compared by, what weighs most first.</summary>
public sealed record NodeScoreDto
{
    /// <summary>Of the service there lately, once they weigh.</summary>
    public int Failures { get; set; }

    public int UnmetWishes { get; set; }

    /// <summary>Tasks of the service in the node's branch, for each that is spread over.</summary>
    public IReadOnlyList<int>? TasksInBranches { get; set; }

    public int TasksOfService { get; set; }

    /// <summary>Of CPU and memory that it asks for, after placing, added up.</summary>
    public double ReservedPercent { get; set; }

    /// <summary>Only with the usage strategy.</summary>
    public LoadScoreDto? Load { get; set; }

    public int Tasks { get; set; }
}

/// <summary>The score by which the usage strategy ranks a node, and its inputs.</summary>
public sealed record LoadScoreDto
{
    /// <summary>With the task, the weights, and the penalty for the service's replicas on the node.</summary>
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

/// <summary>What one task of a service usually uses.</summary>
public sealed record UsualTaskUsageDto
{
    public double Cpus { get; set; }

    public long MemoryBytes { get; set; }

    /// <summary>In the busier direction.</summary>
    public long NetworkBytesPerSecond { get; set; }
}
