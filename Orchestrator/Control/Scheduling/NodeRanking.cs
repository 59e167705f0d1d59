namespace Orchestrator.Control.Scheduling;

/// <summary>
/// A scheduler cache of the eligible nodes, best first. The scheduler places identical pending tasks as one group, and
/// all groups with the same <see cref="RankingKey"/> share one ranking. Most groups have one task, so ranking thousands
/// of nodes per group would dominate the cost. <see cref="RankedPlacement"/> ranks the few nodes that differ per group.
/// </summary>
/// <remarks>
/// The ranking is a tree of topology domains, with one level per spread preference and a heap in each leaf. A node
/// belongs to a leaf if it passes the static filters, which ignore its usage. It is in the heap while it has capacity.
/// </remarks>
internal sealed class NodeRanking
{
    private readonly SchedulingRequest _request;
    private readonly CandidateTable _table;
    private readonly int[] _heapIndexes;
    private readonly TopologyDomain?[] _leaves;

    /// <summary>Nodes that the current group has used or cannot use. They left the heaps to expose the next.</summary>
    private readonly List<int> _parked = [];

    // How far this ranking has read two logs: the table's ChangeLog, and its loads' ChangedNodes as of an Epoch.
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
            leaf.CachedHeap.Append(candidate.Index, NodeRank.Of(_request, candidate));
            leaves.Add(leaf);
        }
        foreach (var leaf in leaves)
            leaf.CachedHeap.Heapify();
    }

    public TopologyDomain Root { get; }

    /// <summary>The number of nodes in the heaps, excluding parked ones.</summary>
    public int Count => CountOf(Root);

    public bool Contains(Candidate candidate) => _heapIndexes[candidate.Index] != RankedNodes.Absent;

    /// <summary>Null if the node fails the static filters.</summary>
    public TopologyDomain? LeafOf(Candidate candidate) => _leaves[candidate.Index];

    public IEnumerable<TopologyDomain> DomainsFromRootTo(Candidate candidate)
    {
        var domain = Root;
        yield return domain;
        for (var level = 0; level < _request.SpreadKeys.Length; level++)
            yield return domain = domain.Child(_request.SpreadValueOf(candidate.Node, level));
    }

    /// <summary>Applies the changes since the last call, which gives the same result as a rebuild. The table's change
    /// log has a node's index if its reservations changed, or the complement (~index) if the node itself did.</summary>
    public void Refresh(TaskGroupContext group)
    {
        if (_request.RanksByLoad && _table.ChangeLog.Count - _changeLogPosition > _table.Count)
            UpdateAllHeapEntries(group);
        else if (_request.RanksByLoad)
            ApplyLoadChanges();
        for (; _changeLogPosition < _table.ChangeLog.Count; _changeLogPosition++)
        {
            var entry = _table.ChangeLog[_changeLogPosition];
            if (entry < 0)
                ReapplyStaticFilters(group, _table[~entry]);
            else
                UpdateHeapEntry(group, _table[entry]);
        }
    }

    /// <summary>Takes the leaf's best node out of the heap until <see cref="UnparkAll"/>.</summary>
    public void ParkTop(TopologyDomain leaf)
    {
        _parked.Add(leaf.CachedHeap.Top);
        leaf.CachedHeap.Remove(leaf.CachedHeap.Top);
    }

    public void UnparkAll(TaskGroupContext group)
    {
        foreach (var node in _parked)
            if (_heapIndexes[node] == RankedNodes.Absent && NodeFilters.Capacity.PassAll(group, _table[node]))
                _leaves[node]?.CachedHeap.Push(node, NodeRank.Of(_request, _table[node]));
        _parked.Clear();
    }

    private void ApplyLoadChanges()
    {
        var loads = _table.Loads;
        var wasChangeListCleared = _loadEpoch != loads.Epoch; // any load may then have changed
        if (wasChangeListCleared || loads.ChangedNodes.Count - _loadChangesPosition > _table.Count)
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
            _leaves[node]!.CachedHeap.Update(node, NodeRank.Of(_request, _table[node]));
    }

    /// <summary>Updates each node once, which is cheaper than replaying more log entries than nodes. This covers
    /// the changed loads too.</summary>
    private void UpdateAllHeapEntries(TaskGroupContext group)
    {
        for (; _changeLogPosition < _table.ChangeLog.Count; _changeLogPosition++)
            if (_table.ChangeLog[_changeLogPosition] < 0)
                ReapplyStaticFilters(group, _table[~_table.ChangeLog[_changeLogPosition]]);
        foreach (var candidate in _table.All)
            UpdateHeapEntry(group, candidate);
        (_loadEpoch, _loadChangesPosition) = (_table.Loads.Epoch, _table.Loads.ChangedNodes.Count);
    }

    private void ReapplyStaticFilters(TaskGroupContext group, Candidate candidate)
    {
        if (Contains(candidate))
            _leaves[candidate.Index]!.CachedHeap.Remove(candidate.Index);
        _leaves[candidate.Index] = NodeFilters.Static.PassAll(group, candidate) ? LeafFor(candidate) : null;
        UpdateHeapEntry(group, candidate);
    }

    private void UpdateHeapEntry(TaskGroupContext group, Candidate candidate)
    {
        if (LeafOf(candidate)?.CachedHeap is not { } nodes)
            return;
        var hasCapacity = NodeFilters.Capacity.PassAll(group, candidate);
        if (hasCapacity && Contains(candidate))
            nodes.Update(candidate.Index, NodeRank.Of(_request, candidate));
        else if (hasCapacity)
            nodes.Push(candidate.Index, NodeRank.Of(_request, candidate));
        else if (Contains(candidate))
            nodes.Remove(candidate.Index);
    }

    private static int CountOf(TopologyDomain domain) =>
        domain.IsLeaf ? domain.CachedHeap.Count : domain.Children.Sum(CountOf);

    private TopologyDomain LeafFor(Candidate candidate)
    {
        var domain = Root;
        for (var level = 0; level < _request.SpreadKeys.Length; level++)
            domain = domain.Child(_request.SpreadValueOf(candidate.Node, level));
        return domain;
    }
}
