using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling;

/// <summary>A node during scheduling, like kube-scheduler's NodeInfo, with counters for one group of tasks.</summary>
internal sealed class Candidate
{
    private const string ClassicSlotsLabel = "containerslots";

    /// <summary>The ID of the task group that the counters describe. For any other group they read as zero.</summary>
    private long _groupId;
    private int _tasks;
    private int _terminating;
    private int _failures;

    /// <param name="overcommit">the fraction by which CPU and memory may be overcommitted</param>
    public Candidate(int index, Node node, NodeAllocation allocated, double overcommit)
    {
        Index = index;
        Node = node;
        Allocated = allocated;
        Capacity = Capacities.Of(node.Description, overcommit);
        TieBreaker = StableHash.Of(node.Id.Value);
        MaxTasks = LimitIn(node.Spec.Labels, LabelNames.Slots)
            ?? LimitIn(node.Description.EngineLabels, ClassicSlotsLabel) ?? int.MaxValue;
        (IsDiskFull, IsUnderMemoryPressure) = (node.IsDiskFull, MemoryPressure.Of(node) is not null);
    }

    /// <summary>The node's position when sorted by ID.</summary>
    public int Index { get; }

    public Node Node { get; }

    /// <summary>Cached from the node's labels, because every placement reads it.</summary>
    public bool IsDiskFull { get; }

    /// <inheritdoc cref="IsDiskFull"/>
    public bool IsUnderMemoryPressure { get; }

    public NodeAllocation Allocated { get; set; }

    /// <summary>Current only while <see cref="NodeLoads.IsActive"/>.</summary>
    public NodeLoad? Load { get; set; }

    public NodeResources Capacity { get; }

    /// <summary>Stable across runs.</summary>
    public ulong TieBreaker { get; }

    /// <summary>The limit for new placements. The node may run more: see <see cref="EvictionLimitOf"/>.</summary>
    public int MaxTasks { get; }

    /// <summary>The limit for evictions. Classic Swarm's label may be stale, and only blocks new tasks.</summary>
    public static int EvictionLimitOf(Node node) => LimitIn(node.Spec.Labels, LabelNames.Slots) ?? int.MaxValue;

    /// <summary>Null (no limit) if the label is missing or invalid.</summary>
    private static int? LimitIn(ImmutableSortedDictionary<string, string> labels, string name) =>
        int.TryParse(labels.GetValueOrDefault(name), out var slots) && slots >= 0 ? slots : null;

    public bool HasCountersFor(long groupId) => _groupId == groupId;

    /// <summary>Tasks of the group's service that hold resources here.</summary>
    public int TasksIn(long groupId) => _groupId == groupId ? _tasks : 0;

    public int ActiveTasksIn(long groupId) => _groupId == groupId ? _tasks - _terminating : 0;

    public int FailuresIn(long groupId) => _groupId == groupId ? _failures : 0;

    /// <returns>true if the counters described another group, and were therefore reset</returns>
    public bool UseCountersFor(long groupId)
    {
        if (_groupId == groupId)
            return false;
        (_groupId, _tasks, _terminating, _failures) = (groupId, 0, 0, 0);
        return true;
    }

    public void AddTasks(int count) => _tasks += count;

    public void AddTerminating() => _terminating++;

    public void AddFailure() => _failures++;
}
