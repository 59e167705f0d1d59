namespace Orchestrator.Control.Scheduling;

/// <summary>A topology domain in the tree of spread preferences: the nodes that share one label value, such as a zone.
/// Only leaves hold nodes. The tree is reused for each group of identical pending tasks.</summary>
/// <param name="heapIndexes">each node's position in its leaf's heap; the whole tree shares this array</param>
internal sealed class TopologyDomain(int[] heapIndexes)
{
    private readonly Dictionary<string, TopologyDomain> _children = new(StringComparer.Ordinal);
    private long _group;

    public IReadOnlyCollection<TopologyDomain> Children => _children.Values;

    public bool IsLeaf => _children.Count == 0;

    /// <summary>A heap of the leaf's nodes with free capacity, by the cached rank that all groups share.</summary>
    public RankedNodes CachedHeap { get; } = new(heapIndexes);

    /// <summary>The leaf's nodes on which the group's service has tasks, failures, affinities or dependencies. Their
    /// rank here overrides any in <see cref="CachedHeap"/>.</summary>
    public PriorityQueue<Candidate, GroupRank> GroupHeap { get; } = new();

    /// <summary>Tasks of the current group's service on nodes of this domain.</summary>
    public int Tasks { get; set; }

    public TopologyDomain? BestChild { get; set; }

    public TopologyDomain Child(string value) => _children.Entry(value) ??= new(heapIndexes);

    /// <summary>Clears the group heap and the task count, if they belong to an earlier group.</summary>
    public void ResetIfNewGroup(long group)
    {
        if (_group == group)
            return;
        _group = group;
        Tasks = 0;
        GroupHeap.Clear();
    }
}
