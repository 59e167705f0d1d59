using Orchestrator.Control.Scheduling.Loads;

namespace Orchestrator.Control.Scheduling;

/// <summary>A node during scheduling, like kube-scheduler's NodeInfo, with counters for one group of tasks.</summary>
/// <param name="overcommit">the fraction by which CPU and memory may be overcommitted</param>
internal sealed class Candidate(int index, Node node, NodeAllocation allocated, double overcommit)
{
    private const string ClassicSlotsLabel = "containerslots";

    /// <summary>Belongs to the <see cref="TaskGroupContext"/> that used this node last.</summary>
    public GroupCounters Counters;

    /// <summary>The node's position when sorted by ID.</summary>
    public int Index { get; } = index;

    public Node Node { get; } = node;

    public string Hostname => Node.Description.Hostname;

    /// <summary>Cached from the node's labels, because every placement reads it.</summary>
    public bool IsDiskFull { get; } = node.IsDiskFull;

    /// <inheritdoc cref="IsDiskFull"/>
    public bool IsUnderMemoryPressure { get; } = MemoryPressure.Of(node) is not null;

    public NodeAllocation Allocated { get; set; } = allocated;

    /// <summary>Current only while <see cref="NodeLoads.IsActive"/>.</summary>
    public NodeLoad? Load { get; set; }

    public NodeResources Capacity { get; } = Capacities.Of(node.Description, overcommit);

    /// <summary>Stable across runs.</summary>
    public ulong TieBreaker { get; } = StableHash.Of(node.Id.Value);

    /// <summary>The limit for new placements. The node may run more: see <see cref="EvictionLimitOf"/>.</summary>
    public int MaxTasks { get; } = LimitIn(node.Spec.Labels, LabelNames.Slots)
        ?? LimitIn(node.Description.EngineLabels, ClassicSlotsLabel) ?? int.MaxValue;

    /// <summary>The limit for evictions. Classic Swarm's label may be stale, and only blocks new tasks.</summary>
    public static int EvictionLimitOf(Node node) => LimitIn(node.Spec.Labels, LabelNames.Slots) ?? int.MaxValue;

    /// <summary>Null (no limit) if the label is missing or invalid.</summary>
    private static int? LimitIn(ImmutableSortedDictionary<string, string> labels, string name) =>
        int.TryParse(labels.GetValueOrDefault(name), out var slots) && slots >= 0 ? slots : null;
}

/// <summary>What one group of identical pending tasks has counted on a node.</summary>
/// <param name="GroupId">the group that the counters describe; any other group must read them as zero</param>
/// <param name="Tasks">the tasks of the group's service that hold resources on the node</param>
/// <param name="Terminating">those of the tasks that are being replaced</param>
/// <param name="Failures">the recent failures of the group's revision on the node</param>
internal record struct GroupCounters(long GroupId, int Tasks = 0, int Terminating = 0, int Failures = 0);
