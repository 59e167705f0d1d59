namespace Orchestrator.Control.Scheduling;

/// <summary>Places tasks uniformly at random on the eligible nodes that violate the fewest soft constraints.</summary>
/// <param name="group">the scheduling state of the identical tasks to place</param>
internal sealed class RandomPlacement(TaskGroupContext group, CandidateTable table, ulong seed)
{
    private List<Candidate> _bestNodes = [];
    private ulong _draws;

    /// <returns>null when no node is left</returns>
    public Candidate? PlaceNext()
    {
        while (true)
        {
            if (_bestNodes.Count == 0 && (_bestNodes = FindBestNodes()).Count == 0)
                return null;
            var at = (int)(StableHash.Of(group.Request.Service.Value, seed + _draws++) % (ulong)_bestNodes.Count);
            var drawn = _bestNodes[at];
            if (NodeFilters.All.PassAll(group, drawn))
            {
                var rerankedNodes = group.Place(drawn);
                if (rerankedNodes.Count > 0)
                    _bestNodes.Clear();
                return drawn;
            }
            _bestNodes[at] = _bestNodes[^1];
            _bestNodes.RemoveAt(_bestNodes.Count - 1);
        }
    }

    private List<Candidate> FindBestNodes()
    {
        var best = new List<Candidate>();
        var fewest = int.MaxValue;
        foreach (var candidate in table.All)
        {
            if (!NodeFilters.All.PassAll(group, candidate))
                continue;
            var unmet = group.RankOf(candidate).SoftViolations;
            if (unmet < fewest)
            {
                best.Clear();
                fewest = unmet;
            }
            if (unmet == fewest)
                best.Add(candidate);
        }
        return best;
    }
}
