namespace Orchestrator.Control.Scheduling;

/// <summary>
/// The nodes that fit all groups with the same <see cref="PoolKey"/>, best first. Kept from group to group and from run
/// to run: a group costs what it changes, and not a look at every node.
/// </summary>
/// <remarks>
/// Most groups have one task, and a cluster has thousands of nodes: ranking all of them for each would be most of a
/// decision. What makes a node better is the same for all groups of a key, but for a few nodes that are special for one
/// group, which <see cref="RankedPlacement"/> ranks by themselves. A node has a leaf when it passes the fixed filters,
/// and is in that leaf's heap as long as it has room and is not put aside. A pool only saves work: a new one gives the
/// same answers.
/// </remarks>
internal sealed class NodePool
{
    private readonly SchedulingRequest _request;
    private readonly CandidateTable _table;
    private readonly int[] _positions;
    private readonly PlacementBranch?[] _leaves;
    private readonly List<int> _parked = [];
    private int _seen;
    private int _seenLoads;
    private int _epoch;

    /// <param name="group">the first of those that ask for it</param>
    public NodePool(SpecialNodes group, CandidateTable table)
    {
        (_request, _table, _seen) = (group.Request, table, table.Journal.Count);
        (_epoch, _seenLoads) = (table.Loads.Epoch, table.Loads.Changes.Count);
        _positions = new int[table.Count];
        Array.Fill(_positions, RankedNodes.Nowhere);
        _leaves = new PlacementBranch?[table.Count];
        Root = new PlacementBranch(_positions);
        var leaves = new HashSet<PlacementBranch>();
        foreach (var candidate in table.All)
        {
            if (!NodeFilters.Fixed.PassAll(group, candidate))
                continue;
            var leaf = LeafFor(candidate);
            _leaves[candidate.Index] = leaf;
            if (!NodeFilters.Room.PassAll(group, candidate))
                continue;
            leaf.Nodes.Append(candidate.Index, NodeRank.Of(_request, candidate));
            leaves.Add(leaf);
        }
        foreach (var leaf in leaves)
            leaf.Nodes.Order();
    }

    public PlacementBranch Root { get; }

    /// <summary>Nodes that are in the race, those put aside left out.</summary>
    public int Count => CountOf(Root);

    public bool Holds(Candidate candidate) => _positions[candidate.Index] != RankedNodes.Nowhere;

    /// <summary>Null when the node never fits.</summary>
    public PlacementBranch? LeafOf(Candidate candidate) => _leaves[candidate.Index];

    /// <summary>The branches that the node is in, from the root to the leaf.</summary>
    public IEnumerable<PlacementBranch> PathTo(Candidate candidate)
    {
        var branch = Root;
        yield return branch;
        for (var level = 0; level < _request.Branches.Length; level++)
            yield return branch = branch.Child(_request.BranchOf(candidate.Node, level));
    }

    /// <summary>Takes up what has changed since the last call, by any group.</summary>
    public void CatchUp(SpecialNodes group)
    {
        if (_request.Demand is not null && _table.Journal.Count - _seen > _table.Count)
            RevalueAll(group);
        else if (_request.Demand is not null)
            FollowLoads();
        for (; _seen < _table.Journal.Count; _seen++)
        {
            var node = _table.Journal[_seen];
            if (node < 0)
                Replace(group, _table[~node]);
            else if (_leaves[node] is not null)
                Revalue(group, _table[node]);
        }
    }

    /// <summary>Puts aside the leaf's best node until the next group.</summary>
    public void ParkTop(PlacementBranch leaf)
    {
        _parked.Add(leaf.Nodes.Top);
        leaf.Nodes.Remove(leaf.Nodes.Top);
    }

    /// <summary>Takes back what was put aside, as far as it has room.</summary>
    public void Restore(SpecialNodes group)
    {
        foreach (var node in _parked)
            if (_positions[node] == RankedNodes.Nowhere && NodeFilters.Room.PassAll(group, _table[node]))
                _leaves[node]?.Nodes.Push(node, NodeRank.Of(_request, _table[node]));
        _parked.Clear();
    }

    /// <summary>A changed load moves a node within its heap, but never in or out.</summary>
    private void FollowLoads()
    {
        var loads = _table.Loads;
        if (_epoch != loads.Epoch || loads.Changes.Count - _seenLoads > _table.Count)
            for (var node = 0; node < _table.Count; node++)
                Rerank(node);
        else
            for (; _seenLoads < loads.Changes.Count; _seenLoads++)
                Rerank(loads.Changes[_seenLoads]);
        (_epoch, _seenLoads) = (loads.Epoch, loads.Changes.Count);
    }

    private void Rerank(int node)
    {
        if (_positions[node] != RankedNodes.Nowhere)
            _leaves[node]!.Nodes.Update(node, NodeRank.Of(_request, _table[node]));
    }

    /// <summary>For a pool that was not used while the journal grew longer than the table.</summary>
    private void RevalueAll(SpecialNodes group)
    {
        for (; _seen < _table.Journal.Count; _seen++)
            if (_table.Journal[_seen] is var node and < 0)
                Replace(group, _table[~node]);
        foreach (var candidate in _table.All)
            if (_leaves[candidate.Index] is not null)
                Revalue(group, candidate);
        (_epoch, _seenLoads) = (_table.Loads.Epoch, _table.Loads.Changes.Count);
    }

    /// <summary>The node itself is another than it was.</summary>
    private void Replace(SpecialNodes group, Candidate candidate)
    {
        if (_positions[candidate.Index] != RankedNodes.Nowhere)
            _leaves[candidate.Index]!.Nodes.Remove(candidate.Index);
        _leaves[candidate.Index] = NodeFilters.Fixed.PassAll(group, candidate) ? LeafFor(candidate) : null;
        if (_leaves[candidate.Index] is not null)
            Revalue(group, candidate);
    }

    private void Revalue(SpecialNodes group, Candidate candidate)
    {
        var nodes = _leaves[candidate.Index]!.Nodes;
        var isIn = _positions[candidate.Index] != RankedNodes.Nowhere;
        if (!NodeFilters.Room.PassAll(group, candidate))
        {
            if (isIn)
                nodes.Remove(candidate.Index);
        }
        else if (isIn)
            nodes.Update(candidate.Index, NodeRank.Of(_request, candidate));
        else
            nodes.Push(candidate.Index, NodeRank.Of(_request, candidate));
    }

    private static int CountOf(PlacementBranch branch) =>
        branch.IsLeaf ? branch.Nodes.Count : branch.Children.Sum(CountOf);

    private PlacementBranch LeafFor(Candidate candidate)
    {
        var branch = Root;
        for (var level = 0; level < _request.Branches.Length; level++)
            branch = branch.Child(_request.BranchOf(candidate.Node, level));
        return branch;
    }
}
