namespace Orchestrator.Control.Scheduling;

/// <summary>Places a group of identical tasks, each on the best node left, by spread, binpack or usage.</summary>
/// <remarks>
/// Ranking all nodes for each group would be too slow. Instead, the best node is the better of the tops of two heaps:
/// 1. The cached heap (<c>leaf.Nodes</c>), which groups share through <see cref="NodeRanking"/>, serves most nodes.
/// 2. The group heap (<c>leaf.GroupRanked</c>) has the nodes that rank differently for this group, because its service
///    has tasks or failures there, or an affinity matches. A node moves to this heap when it gets a task.
/// Docker's <c>--placement-pref</c> arranges the nodes in a tree of topology domains, such as zones and their racks.
/// Each leaf has both heaps. <c>BeginGroup</c> resets a domain's group heap and task count, once per group.</remarks>
internal sealed class RankedPlacement
{
    private readonly TaskGroupContext _group;
    private readonly NodeRanking _ranking;
    private readonly CandidateTable _table;

    /// <summary>An upper bound on the usable nodes in the cached heaps. At 0 those heaps are skipped.</summary>
    private int _maxCachedNodes = int.MaxValue;

    public RankedPlacement(TaskGroupContext group, NodeRanking ranking, CandidateTable table)
    {
        (_group, _ranking, _table) = (group, ranking, table);
        ranking.Refresh(group); // re-ranks the nodes in the table's change log
        ranking.UnparkAll(group); // returns the nodes that the previous group took out of the cached heaps
        if (group.GroupRanked.Count > 0)
            FillGroupHeaps();
    }

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        _ranking.Refresh(_group);
        if (FindBest(_ranking.Root) is null)
            return null;
        var leaf = _ranking.Root;
        while (leaf.BestChild is { } below && !leaf.IsLeaf)
            leaf = below;
        var best = PopBest(leaf);
        _table.ChangeLog.Add(best.Index); // every cached ranking re-ranks this node at its next refresh
        var changed = _group.Place(best); // the nodes whose rank this placement may affect
        PushToGroupHeap(best);
        for (var at = 0; at < changed.Count; at++)
            PushToGroupHeap(changed[at]);
        if (!_group.Request.SpreadKeys.IsEmpty)
            AddTasksToDomains(best, 1);
        return best;
    }

    /// <summary>Sets the <c>BestChild</c> links that lead to the domain's best node.</summary>
    /// <returns>that node's rank, where lower is better; null if no node is left</returns>
    private GroupRank? FindBest(TopologyDomain domain)
    {
        domain.BeginGroup(_group.Group);
        if (domain.IsLeaf)
            return FindBestInLeaf(domain);
        GroupRank? best = null;
        foreach (var child in domain.Children)
            if (FindBest(child) is { } rank && (best is null || IsBetter(child, rank, domain.BestChild!, best.Value)))
                (best, domain.BestChild) = (rank, child);
        return best;
    }

    private static bool IsBetter(TopologyDomain domain, GroupRank rank, TopologyDomain other, GroupRank otherRank) =>
        new TopologyRank(rank, domain.Tasks).CompareTo(new TopologyRank(otherRank, other.Tasks)) < 0;

    /// <summary>Discards unusable entries from the top of both heaps, and returns the better top's rank.</summary>
    private GroupRank? FindBestInLeaf(TopologyDomain leaf)
    {
        while (CanUseCachedHeap(leaf) && !IsUsableFromCache(_table[leaf.Nodes.Top]))
            _ranking.ParkTop(leaf); // takes the node out of the cached heap until the next group
        // A node is pushed again when its rank changes, so outdated entries are dropped here.
        while (leaf.GroupRanked.TryPeek(out var candidate, out var queuedRank)
            && !(Fits(candidate) && _group.RankOf(candidate) == queuedRank))
            leaf.GroupRanked.Dequeue();
        GroupRank? cachedTop = CanUseCachedHeap(leaf) ? RankOfCachedTop(leaf) : null;
        if (!leaf.GroupRanked.TryPeek(out _, out var groupTop))
            return cachedTop;
        return cachedTop is { } rank && rank.CompareTo(groupTop) < 0 ? rank : groupTop;
    }

    /// <summary>Removes and returns the leaf's best node. Call <see cref="FindBestInLeaf"/> first.</summary>
    private Candidate PopBest(TopologyDomain leaf)
    {
        var hasGroupTop = leaf.GroupRanked.TryPeek(out _, out var groupTop);
        if (CanUseCachedHeap(leaf) && (!hasGroupTop || RankOfCachedTop(leaf).CompareTo(groupTop) < 0))
        {
            var best = _table[leaf.Nodes.Top];
            _ranking.ParkTop(leaf);
            _maxCachedNodes--;
            return best;
        }
        Invariant.Require(hasGroupTop, "a branch that has a best rank has a node");
        return leaf.GroupRanked.Dequeue();
    }

    private void FillGroupHeaps()
    {
        _maxCachedNodes = _ranking.Count - _group.GroupRanked.Count(_ranking.Contains);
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
            PushToGroupHeap(candidate);
            AddTasksToDomains(candidate, _group.ActiveTasksOn(candidate));
        }
    }

    private void PushToGroupHeap(Candidate candidate)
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

    private GroupRank RankOfCachedTop(TopologyDomain leaf) => _group.RankOfCacheRanked(leaf.Nodes.TopRank);

    /// <summary>A required affinity or dependency (<c>RequiresMatch</c>) is met only in the group heap.</summary>
    private bool CanUseCachedHeap(TopologyDomain leaf) =>
        _maxCachedNodes > 0 && leaf.Nodes.Count > 0 && !_group.RequiresMatch;

    private bool IsUsableFromCache(Candidate candidate) =>
        !_group.IsGroupRanked(candidate) && NodeFilters.Group.PassAll(_group, candidate);

    private bool Fits(Candidate candidate) =>
        NodeFilters.Capacity.PassAll(_group, candidate) && NodeFilters.Group.PassAll(_group, candidate);
}
