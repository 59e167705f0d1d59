using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// A node with what is set aside on it, this run's decisions included, and how it stands with one group.
/// </summary>
internal sealed class Candidate
{
    /// <summary>Classic Swarm's, of an engine.</summary>
    private const string ClassicSlotsLabel = "containerslots";

    private long _group;
    private int _tasks;
    private int _leaving;
    private int _failures;

    /// <param name="overcommit">share of CPU and memory that may be promised twice</param>
    public Candidate(int index, Node node, NodeUsage usage, double overcommit)
    {
        Index = index;
        Node = node;
        Usage = usage;
        Capacity = Capacities.Of(node.Description, overcommit);
        Tie = StableHash.Of(node.Id.Value);
        Slots = SlotsIn(node.Spec.Labels, LabelNames.Slots) ?? SlotsIn(node.Description.EngineLabels, ClassicSlotsLabel)
            ?? int.MaxValue;
        (IsDiskFull, IsUnderMemoryPressure) = (node.IsDiskFull, MemoryPressure.Of(node) is not null);
    }

    /// <summary>Its place in the order of node ids.</summary>
    public int Index { get; }

    public Node Node { get; }

    /// <summary>Read from the node's labels once, because every placement asks.</summary>
    public bool IsDiskFull { get; }

    /// <inheritdoc cref="IsDiskFull"/>
    public bool IsUnderMemoryPressure { get; }

    public NodeUsage Usage { get; set; }

    /// <summary>Current only while <see cref="NodeLoads.IsActive"/>.</summary>
    public NodeLoad? Load { get; set; }

    /// <summary>What may be promised of it to tasks, all together.</summary>
    public NodeResources Capacity { get; }

    /// <summary>Decides between nodes that are alike in all else; the same in every run.</summary>
    public ulong Tie { get; }

    /// <summary>Most tasks that it takes. What it runs already may be more: see <see cref="SlotsOf"/>.</summary>
    public int Slots { get; }

    /// <summary>
    /// Most tasks that it keeps. Classic Swarm's label keeps new ones away only, as it did there: it may be a leftover.
    /// </summary>
    public static int SlotsOf(Node node) => SlotsIn(node.Spec.Labels, LabelNames.Slots) ?? int.MaxValue;

    /// <summary>null: no limit, since the label is missing or no number.</summary>
    private static int? SlotsIn(ImmutableSortedDictionary<string, string> labels, string name) =>
        int.TryParse(labels.GetValueOrDefault(name), out var slots) && slots >= 0 ? slots : null;

    /// <summary>Whether anything sets it apart from nodes that know nothing of the group.</summary>
    public bool IsKnownTo(long group) => _group == group;

    /// <summary>Tasks of the group's service that hold resources here.</summary>
    public int TasksIn(long group) => _group == group ? _tasks : 0;

    /// <summary>Tasks of the group's service that will stay here, as far as is known.</summary>
    public int StayingIn(long group) => _group == group ? _tasks - _leaving : 0;

    /// <summary>Recent failures of the group's service here.</summary>
    public int FailuresIn(long group) => _group == group ? _failures : 0;

    /// <returns>whether it was unknown until now</returns>
    public bool MakeKnown(long group)
    {
        if (_group == group)
            return false;
        (_group, _tasks, _leaving, _failures) = (group, 0, 0, 0);
        return true;
    }

    public void AddTasks(int count) => _tasks += count;

    public void AddLeaving() => _leaving++;

    public void AddFailure() => _failures++;
}
