namespace Orchestrator.Control.Scheduling;

/// <summary>
/// The nodes that share one value of a spread preference. A leaf holds nodes; other branches hold child branches.
/// </summary>
internal sealed class PlacementBranch(int[] positions)
{
    private readonly Dictionary<string, PlacementBranch> _children = new(StringComparer.Ordinal);
    private long _group;

    public IReadOnlyCollection<PlacementBranch> Children => _children.Values;

    public bool IsLeaf => _children.Count == 0;

    /// <summary>A leaf's nodes with free capacity, ranked independently of the group.</summary>
    public RankedNodes Nodes { get; } = new(positions);

    /// <summary>A leaf's nodes with a group-specific rank. A node is enqueued again when its rank changes.</summary>
    public PriorityQueue<Candidate, GroupRank> Known { get; } = new();

    /// <summary>Tasks of the current group's service on nodes of this branch.</summary>
    public int Tasks { get; set; }

    /// <summary>The child branch with the best node.</summary>
    public PlacementBranch? Choice { get; set; }

    public PlacementBranch Child(string value)
    {
        if (!_children.TryGetValue(value, out var child))
            _children.Add(value, child = new PlacementBranch(positions));
        return child;
    }

    /// <summary>Resets the state of the previous group.</summary>
    public void Enter(long group)
    {
        if (_group == group)
            return;
        _group = group;
        Tasks = 0;
        Known.Clear();
    }
}
