namespace Orchestrator.Control.Scheduling;

/// <summary>Places a group of identical tasks, each on the best node left, by spread, binpack or usage.</summary>
/// <remarks>
/// To avoid ranking all nodes for each group, two heaps are merged. Group-ranked nodes have a rank specific to the
/// group: its service has tasks or failures there, or an affinity matches. Pool-ranked nodes keep their order in the
/// shared <see cref="NodeRanking"/>. A chosen node is parked (removed from the pool until the next group) and becomes
/// group-ranked. Branches form the tree of Docker's <c>--placement-pref</c> values, such as zones and their racks.
/// </remarks>
internal sealed class RankedPlacement
{
    private readonly TaskGroupContext _group;
    private readonly NodeRanking _ranking;
    private readonly CandidateTable _table;

    /// <summary>An upper bound on the pool-ranked nodes. At 0 the pool is not searched.</summary>
    private int _cacheRankedCount = int.MaxValue;

    public RankedPlacement(TaskGroupContext group, NodeRanking ranking, CandidateTable table)
    {
        (_group, _ranking, _table) = (group, ranking, table);
        ranking.Refresh(group);
        ranking.UnparkAll(group);
        if (group.GroupRanked.Count > 0)
            EnqueueGroupRanked();
    }

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        _ranking.Refresh(_group);
        if (BestOf(_ranking.Root) is null)
            return null;
        var leaf = _ranking.Root;
        while (leaf.BestChild is { } below && !leaf.IsLeaf)
            leaf = below;
        var best = Take(leaf);
        _table.ChangeLog.Add(best.Index); // makes every pool rank this node again
        var changed = _group.Place(best); // the nodes whose rank this placement may affect
        Enqueue(best);
        for (var at = 0; at < changed.Count; at++)
            Enqueue(changed[at]);
        if (!_group.Request.SpreadKeys.IsEmpty)
            AddTasksToDomains(best, 1);
        return best;
    }

    /// <summary>The branch's best rank, or null if no node is left. Records the path to that node.</summary>
    private GroupRank? BestOf(TopologyDomain domain)
    {
        domain.BeginGroup(_group.Group);
        if (domain.IsLeaf)
            return BestOfLeaf(domain);
        GroupRank? best = null;
        foreach (var child in domain.Children)
            if (BestOf(child) is { } rank && (best is not { } old || IsBetter(child, rank, domain.BestChild!, old)))
                (best, domain.BestChild) = (rank, child);
        return best;
    }

    private static bool IsBetter(TopologyDomain domain, GroupRank rank, TopologyDomain other, GroupRank otherRank) =>
        new TopologyRank(rank, domain.Tasks).CompareTo(new TopologyRank(otherRank, other.Tasks)) < 0;

    /// <summary>Discards unusable entries from the top of both heaps, and returns the better top's rank.</summary>
    private GroupRank? BestOfLeaf(TopologyDomain leaf)
    {
        while (HasCacheRanked(leaf) && !IsCacheRankedAndFits(_table[leaf.Nodes.Top]))
            _ranking.ParkTop(leaf);
        // A node is enqueued again when its rank changes, so outdated entries are dropped here.
        while (leaf.GroupRanked.TryPeek(out var candidate, out var queuedRank)
            && !(Fits(candidate) && _group.RankOf(candidate) == queuedRank))
            leaf.GroupRanked.Dequeue();
        GroupRank? ofCache = HasCacheRanked(leaf) ? _group.RankOfCacheRanked(leaf.Nodes.TopRank) : null;
        if (!leaf.GroupRanked.TryPeek(out _, out var ofGroup))
            return ofCache;
        return ofCache is { } rank && rank.CompareTo(ofGroup) < 0 ? rank : ofGroup;
    }

    /// <summary>Removes and returns the leaf's best node. Call <see cref="BestOfLeaf"/> first.</summary>
    private Candidate Take(TopologyDomain leaf)
    {
        var hasTop = leaf.GroupRanked.TryPeek(out var top, out var rank);
        if (HasCacheRanked(leaf) && (!hasTop || _group.RankOfCacheRanked(leaf.Nodes.TopRank).CompareTo(rank) < 0))
        {
            var best = _table[leaf.Nodes.Top];
            _ranking.ParkTop(leaf);
            _cacheRankedCount--;
            return best;
        }
        Invariant.Require(hasTop, "a branch that has a best rank has a node");
        leaf.GroupRanked.Dequeue();
        return top!;
    }

    private void EnqueueGroupRanked()
    {
        _cacheRankedCount = _ranking.Count - _group.GroupRanked.Count(_ranking.Contains);
        if (_group.Request.SpreadKeys.IsEmpty) // the root is the only leaf, so its heap is built in one pass
        {
            _ranking.Root.BeginGroup(_group.Group);
            _ranking.Root.GroupRanked.EnqueueRange(_group.GroupRanked
                .Where(candidate => _ranking.LeafOf(candidate) is not null && Fits(candidate))
                .Select(candidate => (candidate, _group.RankOf(candidate))));
            return;
        }
        foreach (var candidate in _group.GroupRanked)
        {
            Enqueue(candidate);
            AddTasksToDomains(candidate, _group.ActiveTasksOn(candidate));
        }
    }

    private void Enqueue(Candidate candidate)
    {
        if (_ranking.LeafOf(candidate) is not { } leaf || !Fits(candidate))
            return;
        leaf.BeginGroup(_group.Group);
        leaf.GroupRanked.Enqueue(candidate, _group.RankOf(candidate));
    }

    private void AddTasksToDomains(Candidate candidate, int tasks)
    {
        foreach (var domain in _ranking.DomainsFromRootTo(candidate))
        {
            domain.BeginGroup(_group.Group);
            domain.Tasks += tasks;
        }
    }

    private bool HasCacheRanked(TopologyDomain leaf) =>
        _cacheRankedCount > 0 && leaf.Nodes.Count > 0 && !_group.RequiresMatch;

    private bool IsCacheRankedAndFits(Candidate candidate) =>
        !_group.IsGroupRanked(candidate) && NodeFilters.Group.PassAll(_group, candidate);

    private bool Fits(Candidate candidate) =>
        NodeFilters.Capacity.PassAll(_group, candidate) && NodeFilters.Group.PassAll(_group, candidate);
}
