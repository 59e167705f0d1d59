namespace Orchestrator.Control.Scheduling.Rebalancing;

/// <summary>Counts a service's tasks per topology domain, such as a zone. Omits tasks being replaced.</summary>
internal sealed class TopologyCounts
{
    private readonly NodeRanking _ranking;
    private readonly Dictionary<TopologyDomain, int> _tasksPerDomain = [];

    public TopologyCounts(TaskGroupContext group, NodeRanking ranking)
    {
        _ranking = ranking;
        if (group.Request.SpreadKeys.IsEmpty)
            return;
        foreach (var node in group.GroupRanked) // includes every node that has one of the service's tasks
            foreach (var domain in DomainsOf(node))
                _tasksPerDomain.Entry(domain) += group.ActiveTasksOn(node);
    }

    /// <summary>The task count of each topology domain that contains the node, outermost first.</summary>
    public ImmutableArray<int> Of(Candidate candidate) =>
        [.. DomainsOf(candidate).Select(domain => _tasksPerDomain.GetValueOrDefault(domain))];

    /// <summary>The first level at which two nodes are in different domains; the number of levels if none is.</summary>
    public int FirstDifferentLevel(Candidate first, Candidate other) =>
        DomainsOf(first).Zip(DomainsOf(other)).TakeWhile(pair => pair.First == pair.Second).Count();

    private IEnumerable<TopologyDomain> DomainsOf(Candidate candidate) => _ranking.DomainsFromRootTo(candidate).Skip(1);
}
