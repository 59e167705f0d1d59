namespace Orchestrator.Control.Scheduling;

/// <summary>Places a group of identical tasks, each on the best node left, by spread, binpack or usage.</summary>
/// <remarks>
/// To avoid ranking all nodes for each group, two heaps are merged. Group-ranked nodes have a rank specific to the
/// group: its service has tasks or failures there, or an affinity matches. Pool-ranked nodes keep their order in the
/// shared <see cref="NodePool"/>. A chosen node is parked (removed from the pool until the next group) and becomes
/// group-ranked. Branches form the tree of Docker's <c>--placement-pref</c> values, such as zones and their racks.
/// </remarks>
internal sealed class RankedPlacement
{
    private readonly GroupNodes _group;
    private readonly NodePool _pool;
    private readonly CandidateTable _table;

    /// <summary>An upper bound on the pool-ranked nodes. At 0 the pool is not searched.</summary>
    private int _poolRankedCount = int.MaxValue;

    public RankedPlacement(GroupNodes group, NodePool pool, CandidateTable table)
    {
        (_group, _pool, _table) = (group, pool, table);
        pool.CatchUp(group);
        pool.UnparkAll(group);
        if (group.GroupRanked.Count > 0)
            EnqueueGroupRanked();
    }

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        _pool.CatchUp(_group);
        if (BestOf(_pool.Root) is null)
            return null;
        var leaf = _pool.Root;
        while (leaf.BestChild is { } below && !leaf.IsLeaf)
            leaf = below;
        var best = Take(leaf);
        _table.Journal.Add(best.Index); // makes every pool rank this node again
        var changed = _group.Place(best); // the nodes whose rank this placement may affect
        Enqueue(best);
        for (var at = 0; at < changed.Count; at++)
            Enqueue(changed[at]);
        if (!_group.Request.SpreadKeys.IsEmpty)
            AddTasksToBranches(best, 1);
        return best;
    }

    /// <summary>The branch's best rank, or null if no node is left. Records the path to that node.</summary>
    private GroupRank? BestOf(PlacementBranch branch)
    {
        branch.BeginGroup(_group.Group);
        if (branch.IsLeaf)
            return BestOfLeaf(branch);
        GroupRank? best = null;
        foreach (var child in branch.Children)
            if (BestOf(child) is { } rank && (best is not { } old || IsBetter(child, rank, branch.BestChild!, old)))
                (best, branch.BestChild) = (rank, child);
        return best;
    }

    private static bool IsBetter(PlacementBranch branch, GroupRank rank, PlacementBranch other, GroupRank otherRank) =>
        new BranchRank(rank, branch.Tasks).CompareTo(new BranchRank(otherRank, other.Tasks)) < 0;

    /// <summary>Discards unusable entries from the top of both heaps, and returns the better top's rank.</summary>
    private GroupRank? BestOfLeaf(PlacementBranch leaf)
    {
        while (HasPoolRanked(leaf) && !IsPoolRankedAndFits(_table[leaf.Nodes.Top]))
            _pool.ParkTop(leaf);
        // A node is enqueued again when its rank changes, so outdated entries are dropped here.
        while (leaf.GroupRanked.TryPeek(out var candidate, out var queuedRank)
            && !(Fits(candidate) && _group.RankOf(candidate) == queuedRank))
            leaf.GroupRanked.Dequeue();
        GroupRank? ofPool = HasPoolRanked(leaf) ? _group.RankOfPoolRanked(leaf.Nodes.TopRank) : null;
        if (!leaf.GroupRanked.TryPeek(out _, out var ofGroup))
            return ofPool;
        return ofPool is { } rank && rank.CompareTo(ofGroup) < 0 ? rank : ofGroup;
    }

    /// <summary>Removes and returns the leaf's best node. Call <see cref="BestOfLeaf"/> first.</summary>
    private Candidate Take(PlacementBranch leaf)
    {
        var hasTop = leaf.GroupRanked.TryPeek(out var top, out var rank);
        if (HasPoolRanked(leaf) && (!hasTop || _group.RankOfPoolRanked(leaf.Nodes.TopRank).CompareTo(rank) < 0))
        {
            var best = _table[leaf.Nodes.Top];
            _pool.ParkTop(leaf);
            _poolRankedCount--;
            return best;
        }
        Invariant.Require(hasTop, "a branch that has a best rank has a node");
        leaf.GroupRanked.Dequeue();
        return top!;
    }

    private void EnqueueGroupRanked()
    {
        _poolRankedCount = _pool.Count - _group.GroupRanked.Count(_pool.Contains);
        if (_group.Request.SpreadKeys.IsEmpty) // the root is the only leaf, so its heap is built in one pass
        {
            _pool.Root.BeginGroup(_group.Group);
            _pool.Root.GroupRanked.EnqueueRange(_group.GroupRanked
                .Where(candidate => _pool.LeafOf(candidate) is not null && Fits(candidate))
                .Select(candidate => (candidate, _group.RankOf(candidate))));
            return;
        }
        foreach (var candidate in _group.GroupRanked)
        {
            Enqueue(candidate);
            AddTasksToBranches(candidate, _group.StayingOn(candidate));
        }
    }

    private void Enqueue(Candidate candidate)
    {
        if (_pool.LeafOf(candidate) is not { } leaf || !Fits(candidate))
            return;
        leaf.BeginGroup(_group.Group);
        leaf.GroupRanked.Enqueue(candidate, _group.RankOf(candidate));
    }

    private void AddTasksToBranches(Candidate candidate, int tasks)
    {
        foreach (var branch in _pool.BranchesFromRootTo(candidate))
        {
            branch.BeginGroup(_group.Group);
            branch.Tasks += tasks;
        }
    }

    private bool HasPoolRanked(PlacementBranch leaf) =>
        _poolRankedCount > 0 && leaf.Nodes.Count > 0 && !_group.RequiresMatch;

    private bool IsPoolRankedAndFits(Candidate candidate) =>
        !_group.IsGroupRanked(candidate) && NodeFilters.Group.PassAll(_group, candidate);

    private bool Fits(Candidate candidate) =>
        NodeFilters.Capacity.PassAll(_group, candidate) && NodeFilters.Group.PassAll(_group, candidate);
}
