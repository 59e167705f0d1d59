using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Affinities;

/// <summary>The required (hard) and preferred (soft) affinities and anti-affinities of a group of identical pending
/// tasks. A node "has a match" if a term selects something on that node or in its topology domain. Nodes are
/// identified by <see cref="Candidate.Index"/>.</summary>
internal sealed class GroupAffinities
{
    private static readonly List<int> NoNodes = [];

    private readonly ImmutableArray<AffinityTerm> _terms;
    private readonly AffinityIndex? _index;
    private readonly bool _isImpossible;

    /// <param name="isImpossible">an affinity does not parse, so no node satisfies it</param>
    public GroupAffinities(ImmutableArray<AffinityTerm> terms, AffinityIndex? index, bool isImpossible)
    {
        (_terms, _index, _isImpossible) = (terms, index, isImpossible);
        ViolationsWithoutMatch = CountUnmetWithoutMatch();
    }

    public static GroupAffinities None { get; } = new([], index: null, isImpossible: false);

    /// <summary>The number of soft affinities that each node without a match violates. Fewer ranks better.</summary>
    public int ViolationsWithoutMatch { get; private set; }

    /// <summary>Whether a hard affinity excludes every node that has no match.</summary>
    public bool RequiresMatch => _terms.Any(term => term.RequiresMatch);

    /// <summary>The nodes that differ from the rest for some term, usually because they have a match. The scheduler
    /// ranks these individually. All other nodes share <see cref="ViolationsWithoutMatch"/>.</summary>
    public IEnumerable<int> NodesWithOwnRank() =>
        _terms.Where(AffectsRank).SelectMany(term => term.NodesToScoreIndividually(_index!));

    public bool AreMet(Candidate candidate) => !_isImpossible && FirstUnmet(candidate) is null;

    public Affinity? FirstUnmet(Candidate candidate)
    {
        foreach (var term in _terms)
            if (!term.Affinity.IsSoft && !term.IsMet(candidate))
                return term.Affinity;
        return null;
    }

    public int UnmetSoftCount(Candidate candidate)
    {
        var unmet = 0;
        foreach (var term in _terms)
            unmet += !term.Affinity.IsSoft || term.IsMet(candidate) ? 0 : 1;
        return unmet;
    }

    /// <summary>Records the placement of one of the group's tasks.</summary>
    /// <returns>the other nodes whose rank has changed</returns>
    public List<int> Place(Candidate candidate)
    {
        if (_terms.IsEmpty)
            return NoNodes;
        var changed = new List<int>();
        foreach (var term in _terms)
            if (term.MatchesSelf && term.Add(candidate) && AffectsRank(term))
                changed.AddRange(term.NodesInDomainOf(candidate, _index!));
        ViolationsWithoutMatch = CountUnmetWithoutMatch();
        return changed;
    }

    /// <summary>A hard anti-affinity does not affect ranks: the filter excludes the matching nodes.</summary>
    private static bool AffectsRank(AffinityTerm term) => term.Affinity.IsSoft || !term.Affinity.IsNegative;

    private int CountUnmetWithoutMatch() => _terms.Count(term => term.Affinity.IsSoft && !term.IsMetWithoutMatch);
}
