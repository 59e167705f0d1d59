using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Affinities;

/// <summary>The required (hard) and preferred (soft) affinities and anti-affinities of a group of identical pending
/// tasks. A node "has a match" if a term selects something on that node or in its topology domain. Nodes are
/// identified by <see cref="Candidate.Index"/>.</summary>
/// <param name="isImpossible">an affinity does not parse, so no node satisfies it</param>
internal sealed class GroupAffinities(ImmutableArray<AffinityTerm> terms, AffinityIndex? index, bool isImpossible)
{
    private static readonly List<int> NoNodes = [];

    public static GroupAffinities None { get; } = new([], index: null, isImpossible: false);

    /// <summary>The number of soft affinities that each node without a match violates. Fewer ranks better.</summary>
    public int ViolationsWithoutMatch { get; private set; } = CountUnmetWithoutMatch(terms);

    /// <summary>Whether a hard affinity excludes every node that has no match.</summary>
    public bool RequiresMatch => terms.Any(term => term.RequiresMatch);

    /// <summary>The nodes that differ from the rest for some term, usually because they have a match. The scheduler
    /// ranks these individually. All other nodes share <see cref="ViolationsWithoutMatch"/>.</summary>
    public IEnumerable<int> NodesWithOwnRank() =>
        terms.Where(AffectsRank).SelectMany(term => term.NodesToScoreIndividually(index!));

    public bool AreMet(Candidate candidate) => !isImpossible && FirstUnmet(candidate) is null;

    public Affinity? FirstUnmet(Candidate candidate)
    {
        foreach (var term in terms)
            if (!term.Affinity.IsSoft && !term.IsMet(candidate))
                return term.Affinity;
        return null;
    }

    public int UnmetSoftCount(Candidate candidate)
    {
        var unmet = 0;
        foreach (var term in terms)
            unmet += !term.Affinity.IsSoft || term.IsMet(candidate) ? 0 : 1;
        return unmet;
    }

    /// <summary>Records the placement of one of the group's tasks.</summary>
    /// <returns>the other nodes whose rank has changed</returns>
    public List<int> Place(Candidate candidate)
    {
        if (terms.IsEmpty)
            return NoNodes;
        var changed = new List<int>();
        foreach (var term in terms)
            if (term.MatchesSelf && term.Add(candidate) && AffectsRank(term))
                changed.AddRange(term.NodesInDomainOf(candidate, index!));
        ViolationsWithoutMatch = CountUnmetWithoutMatch(terms);
        return changed;
    }

    /// <summary>A hard anti-affinity does not affect ranks: the filter excludes the matching nodes.</summary>
    private static bool AffectsRank(AffinityTerm term) => term.Affinity.IsSoft || !term.Affinity.IsNegative;

    private static int CountUnmetWithoutMatch(ImmutableArray<AffinityTerm> terms) =>
        terms.Count(term => term.Affinity.IsSoft && !term.IsMetWithoutMatch);
}
