namespace Orchestrator.Control.Scheduling;

/// <summary>Places a batch of identical tasks, each on the best node left, by spread, binpack or usage.</summary>
/// <remarks>Ranking all nodes for each batch would be too slow, so the best node is the better top of two heaps:
/// 1. The cached heap (<c>leaf.Nodes</c>), which batches share through <see cref="NodeRanking"/>, serves most nodes.
/// 2. The batch heap (<c>leaf.GroupRanked</c>) has the nodes that rank differently for this batch, because its service
///    has tasks or failures there, or an affinity matches. A node moves to this heap when it gets a task.
/// Docker's <c>--placement-pref</c> arranges the nodes in a tree of topology domains, such as zones and their racks.
/// Each leaf has both heaps. Other classes call the batch a group.</remarks>
internal sealed class RankedPlacement
{
    private readonly TaskGroupContext _batch;
    private readonly long _batchId;
    private readonly NodeRanking _ranking;
    private readonly CandidateTable _table;

    /// <summary>An upper bound on the usable nodes in the cached heaps. At 0 those heaps are skipped.</summary>
    private int _maxCachedNodes = int.MaxValue;

    public RankedPlacement(TaskGroupContext group, NodeRanking ranking, CandidateTable table)
    {
        (_batch, _batchId, _ranking, _table) = (group, group.Group, ranking, table);
        ranking.Refresh(group); // re-ranks the nodes in the table's change log
        ranking.UnparkAll(group); // returns the nodes that the previous batch took out of the cached heaps
        if (group.GroupRanked.Count > 0)
            FillBatchHeaps(group.GroupRanked);
    }

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        _ranking.Refresh(_batch);
        if (FindBest(_ranking.Root) is null)
            return null;
        var leaf = _ranking.Root;
        while (leaf.BestChild is { } below && !leaf.IsLeaf)
            leaf = below;
        var best = PopBest(leaf);
        _table.ChangeLog.Add(best.Index); // every cached ranking re-ranks this node at its next refresh
        var changed = _batch.Place(best); // the nodes whose rank this placement may affect
        PushToBatchHeap(best);
        for (var at = 0; at < changed.Count; at++)
            PushToBatchHeap(changed[at]);
        if (!_batch.Request.SpreadKeys.IsEmpty)
            AddTasksToDomains(best, 1);
        return best;
    }

    /// <summary>Sets the <c>BestChild</c> links that lead to the domain's best node.</summary>
    /// <returns>that node's rank, where lower is better; null if no node is left</returns>
    private GroupRank? FindBest(TopologyDomain domain)
    {
        domain.BeginGroup(_batchId); // clears the batch heap and task count if they are from an earlier batch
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
            _ranking.ParkTop(leaf); // takes the node out of the cached heap until the next batch
        // A node is pushed again when its rank changes, so outdated entries are dropped here.
        while (leaf.GroupRanked.TryPeek(out var candidate, out var queuedRank)
            && !(Fits(candidate) && _batch.RankOf(candidate) == queuedRank))
            leaf.GroupRanked.Dequeue();
        GroupRank? cachedTop = CanUseCachedHeap(leaf) ? RankOfCachedTop(leaf) : null;
        if (!leaf.GroupRanked.TryPeek(out _, out var batchTop))
            return cachedTop;
        return cachedTop is { } rank && rank.CompareTo(batchTop) < 0 ? rank : batchTop;
    }

    /// <summary>Removes and returns the leaf's best node. Call <see cref="FindBestInLeaf"/> first.</summary>
    private Candidate PopBest(TopologyDomain leaf)
    {
        var hasBatchTop = leaf.GroupRanked.TryPeek(out _, out var batchTop);
        if (CanUseCachedHeap(leaf) && (!hasBatchTop || RankOfCachedTop(leaf).CompareTo(batchTop) < 0))
        {
            var best = _table[leaf.Nodes.Top];
            _ranking.ParkTop(leaf);
            _maxCachedNodes--;
            return best;
        }
        Invariant.Require(hasBatchTop, "a branch that has a best rank has a node");
        return leaf.GroupRanked.Dequeue();
    }

    private void FillBatchHeaps(IReadOnlyList<Candidate> nodes)
    {
        _maxCachedNodes = _ranking.Count - nodes.Count(_ranking.Contains);
        if (_batch.Request.SpreadKeys.IsEmpty) // the root is the only leaf, so its heap is built in one pass
        {
            _ranking.Root.BeginGroup(_batchId);
            _ranking.Root.GroupRanked.EnqueueRange(nodes
                .Where(candidate => _ranking.LeafOf(candidate) is not null && Fits(candidate))
                .Select(candidate => (candidate, _batch.RankOf(candidate))));
            return;
        }
        foreach (var candidate in nodes)
        {
            PushToBatchHeap(candidate);
            AddTasksToDomains(candidate, _batch.ActiveTasksOn(candidate));
        }
    }

    private void PushToBatchHeap(Candidate candidate)
    {
        if (_ranking.LeafOf(candidate) is not { } leaf || !Fits(candidate))
            return;
        leaf.BeginGroup(_batchId);
        leaf.GroupRanked.Enqueue(candidate, _batch.RankOf(candidate));
    }

    private void AddTasksToDomains(Candidate candidate, int tasks)
    {
        foreach (var domain in _ranking.DomainsFromRootTo(candidate))
        {
            domain.BeginGroup(_batchId);
            domain.Tasks += tasks;
        }
    }

    private GroupRank RankOfCachedTop(TopologyDomain leaf) => _batch.RankOfCacheRanked(leaf.Nodes.TopRank);

    /// <summary>A required affinity or dependency (<c>RequiresMatch</c>) is met only in the batch heap.</summary>
    private bool CanUseCachedHeap(TopologyDomain leaf) =>
        _maxCachedNodes > 0 && leaf.Nodes.Count > 0 && !_batch.RequiresMatch;

    private bool IsUsableFromCache(Candidate candidate) =>
        !_batch.IsGroupRanked(candidate) && NodeFilters.Group.PassAll(_batch, candidate);

    /// <summary>Repeats the filters that a placement can change: free capacity, and where the tasks are.</summary>
    private bool Fits(Candidate candidate) =>
        NodeFilters.Capacity.PassAll(_batch, candidate) && NodeFilters.Group.PassAll(_batch, candidate);
}
