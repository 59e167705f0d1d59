namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>What the scheduler would do with the next task of a service, and why.</summary>
public sealed record Explanation
{
    /// <summary>Limits <see cref="Best"/>; further nodes are only counted.</summary>
    public const int MaxEligibleShown = 500;

    /// <summary>Limits <see cref="FilterRejections.Shown"/>; further nodes are only counted.</summary>
    public const int MaxRejectedShown = 100;

    public required SchedulingStrategy Strategy { get; init; }

    /// <summary>The spread preferences, outermost first, such as <c>node.labels.zone</c>.</summary>
    public required ImmutableArray<string> SpreadOver { get; init; }

    /// <summary>One task's typical resource usage; null without samples, or if the strategy ignores it.</summary>
    public UsageRates? TaskUsage { get; init; }

    public required int Nodes { get; init; }

    public required int EligibleCount { get; init; }

    /// <summary>The number of nodes that are equally likely to be chosen. It is 1, except with the random strategy,
    /// where all nodes that tie on soft constraints count.</summary>
    public required int Tied { get; init; }

    public required ImmutableArray<EligibleNode> Best { get; init; }

    /// <summary>Sorted by the number of rejected nodes, descending.</summary>
    public required ImmutableArray<FilterRejections> Rejections { get; init; }

    /// <summary>The status message of a pending task; empty if a node fits.</summary>
    public required string Reason { get; init; }
}

public closed record NodeVerdict(Node Node);

public sealed record EligibleNode(Node Node, NodeScore Score) : NodeVerdict(Node);

/// <param name="Filter">the first filter that rejected the node</param>
/// <param name="Detail">the requirement and the node's actual value</param>
public sealed record RejectedNode(Node Node, string Filter, string Detail, string Remedy) : NodeVerdict(Node);

public sealed record FilterRejections(
    string Filter, int Nodes, string Summary, string RetryTriggers, ImmutableArray<RejectedNode> Shown);

/// <summary>The ranking criteria for eligible nodes, most significant first. Lower is better unless noted.</summary>
public sealed record NodeScore
{
    /// <summary>The service's recent failures on the node; 0 below the threshold.</summary>
    public required int Failures { get; init; }

    public required int UnmetSoftConstraints { get; init; }

    /// <summary>The service's tasks in the node's topology domain (such as its zone), per spread preference.</summary>
    public required ImmutableArray<int> TasksInDomains { get; init; }

    /// <summary>The service's tasks on the node; 0 if the strategy ignores them.</summary>
    public required int TasksOfService { get; init; }

    /// <summary>The sum of the CPU and memory percentages reserved after placement, counting only resources that the
    /// task requests. Higher is better with binpack.</summary>
    public required double ReservedPercent { get; init; }

    /// <summary>Only for the usage strategy, where it takes the place of <see cref="ReservedPercent"/>.</summary>
    public LoadScore? Load { get; init; }

    /// <summary>All tasks on the node. Higher is better with binpack.</summary>
    public required int Tasks { get; init; }
}

/// <summary>The score by which the usage strategy ranks a node, and its inputs.</summary>
public sealed record LoadScore
{
    /// <summary>Includes the task, the weights, and the penalty for <see cref="Replicas"/>.</summary>
    public required double Percent { get; init; }

    /// <summary>Predicted without the task, as are memory and network.</summary>
    public required double CpuPercent { get; init; }

    public required double MemoryPercent { get; init; }

    public required double NetworkPercent { get; init; }

    /// <summary>The service's tasks on the node.</summary>
    public required int Replicas { get; init; }

    public required double Weight { get; init; }

    /// <summary>The node has no samples, so its usage is estimated from its tasks.</summary>
    public required bool IsEstimate { get; init; }
}
