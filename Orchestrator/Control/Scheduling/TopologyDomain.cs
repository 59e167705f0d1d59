namespace Orchestrator.Control.Scheduling;

/// <summary>
/// A topology domain in the tree of spread preferences: the nodes that share one label value, such as a zone. Only
/// leaves hold nodes. The tree is reused for each group, which is a batch of identical pending tasks.
/// </summary>
internal sealed class TopologyDomain(int[] positions)
{
    private readonly Dictionary<string, TopologyDomain> _children = new(StringComparer.Ordinal);
    private long _group;

    public IReadOnlyCollection<TopologyDomain> Children => _children.Values;

    public bool IsLeaf => _children.Count == 0;

    /// <summary>A leaf's nodes with free capacity, in an order that does not depend on the group.</summary>
    public RankedNodes Nodes { get; } = new(positions);

    /// <summary>A leaf's nodes whose rank depends on the group. A node is enqueued again when that changes.</summary>
    public PriorityQueue<Candidate, GroupRank> GroupRanked { get; } = new();

    /// <summary>Tasks of the current group's service on nodes of this branch.</summary>
    public int Tasks { get; set; }

    public TopologyDomain? BestChild { get; set; }

    public TopologyDomain Child(string value)
    {
        if (!_children.TryGetValue(value, out var child))
            _children.Add(value, child = new TopologyDomain(positions));
        return child;
    }

    public void BeginGroup(long group)
    {
        if (_group == group)
            return;
        _group = group;
        Tasks = 0;
        GroupRanked.Clear();
    }
}
