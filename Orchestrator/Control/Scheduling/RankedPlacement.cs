namespace Orchestrator.Control.Scheduling;

/// <summary>Places a group of identical tasks, each on the best node left, by spread, binpack or usage.</summary>
/// <remarks>Ranking all nodes for each group would be too slow, so the best node is the better top of two heaps:
/// 1. The cached heap, which groups share through a <see cref="NodeRanking"/>, serves most nodes. A node that this
///    group cannot take from there is parked: it leaves the cached heap until the next group begins.
/// 2. The group heap has the group-ranked nodes, which rank differently for this group because its service has tasks
///    or failures there, or an affinity matches. A node moves to this heap when it gets a task.
/// Docker's <c>--placement-pref</c> arranges the nodes in a tree of topology domains, such as zones and their racks.
/// Each leaf of the tree has both heaps. Groups share the tree too, so a domain still has an earlier group's heap and
/// task count until this group first visits it. Every visit therefore begins with <c>ResetIfNewGroup</c>.</remarks>
internal sealed class RankedPlacement
{
    private readonly TaskGroupContext _group;
    private readonly NodeRanking _ranking;
    private readonly CandidateTable _table;

    /// <summary>At most this many nodes can still be taken from the cached heaps. This count only saves time. If the
    /// service runs on every node, the count is 0, and no node needs to be parked.</summary>
    private int _cachedNodesLeft = int.MaxValue;

    public RankedPlacement(TaskGroupContext group, NodeRanking ranking, CandidateTable table)
    {
        (_group, _ranking, _table) = (group, ranking, table);
        ranking.Refresh(group);
        ranking.UnparkAll(group);
        if (group.GroupRanked.Count > 0)
            FillGroupHeaps(group.GroupRanked);
    }

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        _ranking.Refresh(_group);
        if (LinkToBest(_ranking.Root) is null)
            return null;
        var leaf = _ranking.Root;
        while (leaf.BestChild is { } below && !leaf.IsLeaf)
            leaf = below;
        var best = PopBest(leaf);
        var reranked = _group.Place(best); // an affinity that matches the new task may rerank other nodes
        PushToGroupHeap(best);
        for (var at = 0; at < reranked.Count; at++)
            PushToGroupHeap(reranked[at]);
        if (!_group.Request.SpreadKeys.IsEmpty)
            AddTasksToDomains(best, 1);
        return best;
    }

    /// <summary>Searches the domain recursively, and links each parent to its <c>BestChild</c>.</summary>
    /// <returns>the rank of the domain's best node, where lower is better; null if no node is left</returns>
    private GroupRank? LinkToBest(TopologyDomain domain)
    {
        domain.ResetIfNewGroup(_group.Id);
        if (domain.IsLeaf)
            return CleanAndPeek(domain);
        GroupRank? best = null;
        foreach (var child in domain.Children)
            if (LinkToBest(child) is { } rank && (best is null || IsBetter(child, rank, domain.BestChild!, best.Value)))
                (best, domain.BestChild) = (rank, child);
        return best;
    }

    private static bool IsBetter(TopologyDomain domain, GroupRank rank, TopologyDomain other, GroupRank otherRank) =>
        new TopologyRank(rank, domain.Tasks).CompareTo(new TopologyRank(otherRank, other.Tasks)) < 0;

    /// <summary>Discards unusable entries from the top of both heaps, and returns the better top's rank.</summary>
    private GroupRank? CleanAndPeek(TopologyDomain leaf)
    {
        while (CanUseCachedHeap(leaf) && !IsUsableFromCache(_table[leaf.CachedHeap.Top]))
            _ranking.ParkTop(leaf);
        while (leaf.GroupHeap.TryPeek(out var candidate, out var queuedRank) && IsOutdated(candidate, queuedRank))
            leaf.GroupHeap.Dequeue();
        GroupRank? cachedTop = CanUseCachedHeap(leaf) ? RankOfCachedTop(leaf) : null;
        if (!leaf.GroupHeap.TryPeek(out _, out var groupTop))
            return cachedTop;
        return cachedTop is { } rank && rank.CompareTo(groupTop) < 0 ? rank : groupTop;
    }

    /// <summary>Removes and returns the leaf's best node. Call <see cref="CleanAndPeek"/> first.</summary>
    private Candidate PopBest(TopologyDomain leaf)
    {
        var hasGroupTop = leaf.GroupHeap.TryPeek(out _, out var groupTop);
        if (CanUseCachedHeap(leaf) && (!hasGroupTop || RankOfCachedTop(leaf).CompareTo(groupTop) < 0))
        {
            var best = _table[leaf.CachedHeap.Top];
            _ranking.ParkTop(leaf);
            _cachedNodesLeft--;
            return best;
        }
        Invariant.Require(hasGroupTop, "a branch that has a best rank has a node");
        return leaf.GroupHeap.Dequeue();
    }

    private void FillGroupHeaps(IReadOnlyList<Candidate> nodes)
    {
        _cachedNodesLeft = _ranking.Count - nodes.Count(_ranking.Contains);
        if (_group.Request.SpreadKeys.IsEmpty) // the root is the only leaf, so its heap is built in one pass
        {
            _ranking.Root.ResetIfNewGroup(_group.Id);
            _ranking.Root.GroupHeap.EnqueueRange(nodes
                .Where(candidate => _ranking.LeafOf(candidate) is not null && NodeFilters.Fits(_group, candidate))
                .Select(candidate => (candidate, _group.RankOf(candidate))));
            return;
        }
        foreach (var candidate in nodes)
        {
            PushToGroupHeap(candidate);
            AddTasksToDomains(candidate, _group.ActiveTasksOn(candidate));
        }
    }

    private void PushToGroupHeap(Candidate candidate)
    {
        if (_ranking.LeafOf(candidate) is not { } leaf || !NodeFilters.Fits(_group, candidate))
            return;
        leaf.ResetIfNewGroup(_group.Id);
        leaf.GroupHeap.Enqueue(candidate, _group.RankOf(candidate));
    }

    private void AddTasksToDomains(Candidate candidate, int tasks)
    {
        foreach (var domain in _ranking.DomainsFromRootTo(candidate))
        {
            domain.ResetIfNewGroup(_group.Id);
            domain.Tasks += tasks;
        }
    }

    private GroupRank RankOfCachedTop(TopologyDomain leaf) => _group.ToGroupRank(leaf.CachedHeap.TopRank);

    /// <summary>A required affinity or dependency (<c>RequiresMatch</c>) is met only in the group heap.</summary>
    private bool CanUseCachedHeap(TopologyDomain leaf) =>
        _cachedNodesLeft > 0 && leaf.CachedHeap.Count > 0 && !_group.RequiresMatch;

    /// <summary>A node is pushed to the group heap again when its rank changes, and its old entry stays.</summary>
    private bool IsOutdated(Candidate candidate, GroupRank queuedRank) =>
        !NodeFilters.Fits(_group, candidate) || _group.RankOf(candidate) != queuedRank;

    private bool IsUsableFromCache(Candidate candidate) =>
        !_group.IsGroupRanked(candidate) && NodeFilters.Group.PassAll(_group, candidate);
}
