namespace Orchestrator.Control.Scheduling;

/// <summary>
/// A scheduler cache of the eligible nodes, best first. All groups (batches of identical pending tasks) with the same
/// <see cref="RankingKey"/> share one pool. Between scheduling runs, it replays the candidate table's journal of changed
/// nodes, which gives the same result as rebuilding it.
/// </summary>
/// <remarks>
/// Most groups have one task, so ranking thousands of nodes per group would dominate the cost. Only the few nodes that
/// rank differently for a group are left to <see cref="RankedPlacement"/>. The pool is a tree with a level per spread
/// preference and a heap in each leaf. A node belongs to a leaf if it passes the fixed filters (those that ignore its
/// usage). It is in the heap while it has capacity and is not parked (set aside for the current group).
/// </remarks>
internal sealed class NodeRanking
{
    private readonly SchedulingRequest _request;
    private readonly CandidateTable _table;
    private readonly int[] _heapIndexes;
    private readonly TopologyDomain?[] _leaves;
    private readonly List<int> _parked = [];
    private int _changeLogPosition;
    private int _loadChangesPosition;
    private int _loadEpoch;

    public NodeRanking(TaskGroupContext group, CandidateTable table)
    {
        (_request, _table, _changeLogPosition) = (group.Request, table, table.ChangeLog.Count);
        (_loadEpoch, _loadChangesPosition) = (table.Loads.Epoch, table.Loads.ChangedNodes.Count);
        _heapIndexes = new int[table.Count];
        Array.Fill(_heapIndexes, RankedNodes.Absent);
        _leaves = new TopologyDomain?[table.Count];
        Root = new TopologyDomain(_heapIndexes);
        var leaves = new HashSet<TopologyDomain>();
        foreach (var candidate in table.All)
        {
            if (!NodeFilters.Static.PassAll(group, candidate))
                continue;
            var leaf = LeafFor(candidate);
            _leaves[candidate.Index] = leaf;
            if (!NodeFilters.Capacity.PassAll(group, candidate))
                continue;
            leaf.Nodes.Append(candidate.Index, NodeRank.Of(_request, candidate));
            leaves.Add(leaf);
        }
        foreach (var leaf in leaves)
            leaf.Nodes.Heapify();
    }

    public TopologyDomain Root { get; }

    /// <summary>The number of nodes in the heaps, excluding parked ones.</summary>
    public int Count => CountOf(Root);

    public bool Contains(Candidate candidate) => _heapIndexes[candidate.Index] != RankedNodes.Absent;

    /// <summary>Null if the node fails the fixed filters.</summary>
    public TopologyDomain? LeafOf(Candidate candidate) => _leaves[candidate.Index];

    public IEnumerable<TopologyDomain> DomainsFromRootTo(Candidate candidate)
    {
        var domain = Root;
        yield return domain;
        for (var level = 0; level < _request.SpreadKeys.Length; level++)
            yield return domain = domain.Child(_request.SpreadValueOf(candidate.Node, level));
    }

    /// <summary>Applies the node changes since the last call, and load changes if the pool ranks by load.</summary>
    public void Refresh(TaskGroupContext group)
    {
        var ranksByLoad = _request.Estimate is not null;
        if (ranksByLoad && _table.ChangeLog.Count - _changeLogPosition > _table.Count)
            UpdateAllHeapEntries(group);
        else if (ranksByLoad)
            ApplyLoadChanges();
        for (; _changeLogPosition < _table.ChangeLog.Count; _changeLogPosition++)
        {
            var node = _table.ChangeLog[_changeLogPosition];
            if (node < 0) // ~index: the node itself has changed, not only its reserved resources
                ReapplyStaticFilters(group, _table[~node]);
            else if (_leaves[node] is not null)
                UpdateHeapEntry(group, _table[node]);
        }
    }

    /// <summary>Takes the leaf's best node out of the heap until <see cref="UnparkAll"/>.</summary>
    public void ParkTop(TopologyDomain leaf)
    {
        _parked.Add(leaf.Nodes.Top);
        leaf.Nodes.Remove(leaf.Nodes.Top);
    }

    public void UnparkAll(TaskGroupContext group)
    {
        foreach (var node in _parked)
            if (_heapIndexes[node] == RankedNodes.Absent && NodeFilters.Capacity.PassAll(group, _table[node]))
                _leaves[node]?.Nodes.Push(node, NodeRank.Of(_request, _table[node]));
        _parked.Clear();
    }

    /// <summary>Reranks the nodes whose load has changed. After a new epoch, any load may have changed.</summary>
    private void ApplyLoadChanges()
    {
        var loads = _table.Loads;
        if (_loadEpoch != loads.Epoch || loads.ChangedNodes.Count - _loadChangesPosition > _table.Count)
            for (var node = 0; node < _table.Count; node++)
                Rerank(node);
        else
            for (; _loadChangesPosition < loads.ChangedNodes.Count; _loadChangesPosition++)
                Rerank(loads.ChangedNodes[_loadChangesPosition]);
        (_loadEpoch, _loadChangesPosition) = (loads.Epoch, loads.ChangedNodes.Count);
    }

    private void Rerank(int node)
    {
        if (_heapIndexes[node] != RankedNodes.Absent)
            _leaves[node]!.Nodes.Update(node, NodeRank.Of(_request, _table[node]));
    }

    /// <summary>Updates each node once, which is cheaper than replaying more journal entries than nodes.</summary>
    private void UpdateAllHeapEntries(TaskGroupContext group)
    {
        for (; _changeLogPosition < _table.ChangeLog.Count; _changeLogPosition++)
        {
            var node = _table.ChangeLog[_changeLogPosition];
            if (node < 0)
                ReapplyStaticFilters(group, _table[~node]);
        }
        foreach (var candidate in _table.All)
            if (_leaves[candidate.Index] is not null)
                UpdateHeapEntry(group, candidate);
        (_loadEpoch, _loadChangesPosition) = (_table.Loads.Epoch, _table.Loads.ChangedNodes.Count);
    }

    private void ReapplyStaticFilters(TaskGroupContext group, Candidate candidate)
    {
        if (_heapIndexes[candidate.Index] != RankedNodes.Absent)
            _leaves[candidate.Index]!.Nodes.Remove(candidate.Index);
        _leaves[candidate.Index] = NodeFilters.Static.PassAll(group, candidate) ? LeafFor(candidate) : null;
        if (_leaves[candidate.Index] is not null)
            UpdateHeapEntry(group, candidate);
    }

    private void UpdateHeapEntry(TaskGroupContext group, Candidate candidate)
    {
        var nodes = _leaves[candidate.Index]!.Nodes;
        var isInHeap = _heapIndexes[candidate.Index] != RankedNodes.Absent;
        if (!NodeFilters.Capacity.PassAll(group, candidate))
        {
            if (isInHeap)
                nodes.Remove(candidate.Index);
        }
        else if (isInHeap)
            nodes.Update(candidate.Index, NodeRank.Of(_request, candidate));
        else
            nodes.Push(candidate.Index, NodeRank.Of(_request, candidate));
    }

    private static int CountOf(TopologyDomain domain) =>
        domain.IsLeaf ? domain.Nodes.Count : domain.Children.Sum(CountOf);

    private TopologyDomain LeafFor(Candidate candidate)
    {
        var domain = Root;
        for (var level = 0; level < _request.SpreadKeys.Length; level++)
            domain = domain.Child(_request.SpreadValueOf(candidate.Node, level));
        return domain;
    }
}
