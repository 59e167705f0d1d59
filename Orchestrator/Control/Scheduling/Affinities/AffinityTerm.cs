using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Affinities;

/// <summary>
/// One affinity rule of a group of identical pending tasks, like a Kubernetes PodAffinityTerm. It tracks the matching
/// nodes and topology domains (such as zones) while the group is placed. A negative rule is an anti-affinity.
/// </summary>
/// <param name="matchesSelf">the rule selects the group's own tasks</param>
internal sealed class AffinityTerm(Affinity affinity, bool matchesSelf, CandidateTable table)
{
    private readonly HashSet<int> _nodes = [];
    private readonly HashSet<string> _domains = new(StringComparer.Ordinal);

    public Affinity Affinity => affinity;

    /// <summary>Nothing matches yet, but the group's own tasks will. The first task may then use any topology domain,
    /// because otherwise no task could ever be placed.</summary>
    private bool AllowsAnyDomain => matchesSelf && !affinity.IsNegative
        && (affinity.Topology is null ? _nodes.Count : _domains.Count) == 0;

    public bool RequiresMatch => !affinity.IsNegative && !affinity.IsSoft && !AllowsAnyDomain;

    public bool IsMetWithoutMatch => affinity.IsNegative || AllowsAnyDomain;

    public bool MatchesSelf => matchesSelf;

    public bool IsMet(Candidate candidate) =>
        AllowsAnyDomain ? HasDomain(candidate) : Matches(candidate) != affinity.IsNegative;

    /// <returns>whether this is the first match in the node's domain, or on the node if there is no topology</returns>
    public bool Add(Candidate candidate)
    {
        var isNew = _nodes.Add(candidate.Index);
        if (affinity.Topology is not { } topology)
            return isNew;
        return topology.ValueOf(candidate.Node) is { } domain && _domains.Add(domain);
    }

    /// <summary>The nodes that this rule scores differently from all others: those in a matching domain or, while any
    /// domain is allowed, those that lack the topology label.</summary>
    public IEnumerable<int> NodesToScoreIndividually(AffinityIndex index)
    {
        if (affinity.Topology is not { } topology)
            return _nodes;
        return AllowsAnyDomain
            ? index.NodesWithout(topology)
            : _domains.SelectMany(domain => index.NodesIn(topology, domain));
    }

    public IEnumerable<int> NodesInDomainOf(Candidate candidate, AffinityIndex index)
    {
        if (affinity.Topology is not { } topology)
            return [candidate.Index];
        return topology.ValueOf(candidate.Node) is { } domain ? index.NodesIn(topology, domain) : [];
    }

    public void AddAll(IEnumerable<int> nodes)
    {
        foreach (var node in nodes)
            Add(table[node]);
    }

    private bool HasDomain(Candidate candidate) =>
        affinity.Topology is not { } topology || topology.ValueOf(candidate.Node) is not null;

    private bool Matches(Candidate candidate)
    {
        if (affinity.Topology is not { } topology)
            return _nodes.Contains(candidate.Index);
        return topology.ValueOf(candidate.Node) is { } domain && _domains.Contains(domain);
    }
}
