namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Counts a service's tasks per topology domain, such as a zone. Omits tasks being replaced.</summary>
internal sealed class BranchCounts
{
    private readonly NodePool _pool;
    private readonly Dictionary<PlacementBranch, int> _tasksPerDomain = [];

    public BranchCounts(GroupNodes group, NodePool pool)
    {
        _pool = pool;
        if (group.Request.SpreadKeys.IsEmpty)
            return;
        foreach (var candidate in group.GroupRanked)
            foreach (var domain in DomainsOf(candidate))
                _tasksPerDomain[domain] = _tasksPerDomain.GetValueOrDefault(domain) + group.StayingOn(candidate);
    }

    /// <summary>The task count of each topology domain that contains the node, outermost first.</summary>
    public ImmutableArray<int> Of(Candidate candidate) =>
        [.. DomainsOf(candidate).Select(domain => _tasksPerDomain.GetValueOrDefault(domain))];

    /// <summary>The first level at which two nodes are in different domains; the number of levels if none is.</summary>
    public int FirstDifferentLevel(Candidate first, Candidate other) =>
        DomainsOf(first).Zip(DomainsOf(other)).TakeWhile(pair => pair.First == pair.Second).Count();

    private IEnumerable<PlacementBranch> DomainsOf(Candidate candidate) => _pool.BranchesFromRootTo(candidate).Skip(1);
}
