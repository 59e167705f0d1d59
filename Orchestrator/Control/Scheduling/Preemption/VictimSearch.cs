using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>Finds the fewest tasks (occupants) to preempt on a node. Ties are broken by eviction order.</summary>
internal static class VictimSearch
{
    /// <summary>Limits the sets tried per node. Beyond it, the largest tasks are chosen greedily.</summary>
    private const int MaxTries = 4096;

    /// <param name="occupants">the possible victims, in eviction order</param>
    /// <param name="usage">the node's usage with all of them</param>
    /// <param name="fits">whether the pending task fits with a given usage; must be monotonic</param>
    /// <returns>null if evicting all of them is not enough</returns>
    public static ImmutableArray<Occupant>? Find(
        IReadOnlyList<Occupant> occupants, NodeUsage usage, Func<NodeUsage, bool> fits)
    {
        if (!fits(occupants.Aggregate(usage, (left, occupant) => occupant.SubtractFrom(left))))
            return null;
        var greedyVictims = LargestFirst(occupants, usage, fits);
        var tries = MaxTries;
        for (var count = 1; count <= greedyVictims.Length; count++)
        {
            if (Combinations(occupants.Count, count) > tries)
                break;
            if (FirstSufficientSet(occupants, 0, count, usage, fits, ref tries) is { } fewest)
                return [.. fewest];
        }
        return greedyVictims;
    }

    private static List<Occupant>? FirstSufficientSet(IReadOnlyList<Occupant> occupants, int from, int count,
        NodeUsage usage, Func<NodeUsage, bool> fits, ref int tries)
    {
        for (var at = from; at + count <= occupants.Count; at++)
        {
            var left = occupants[at].SubtractFrom(usage);
            if (count == 1)
            {
                tries--;
                if (fits(left))
                    return [occupants[at]];
            }
            else if (FirstSufficientSet(occupants, at + 1, count - 1, left, fits, ref tries) is { } rest)
                return [occupants[at], .. rest];
        }
        return null;
    }

    /// <summary>Optimal for a single resource. Otherwise a small set without redundant victims.</summary>
    private static ImmutableArray<Occupant> LargestFirst(
        IReadOnlyList<Occupant> occupants, NodeUsage usage, Func<NodeUsage, bool> fits)
    {
        var chosen = new List<Occupant>();
        var left = usage;
        foreach (var occupant in occupants.OrderByDescending(occupant => SizeOf(occupant, usage)))
        {
            if (fits(left))
                break;
            chosen.Add(occupant);
            left = occupant.SubtractFrom(left);
        }
        for (var at = chosen.Count - 1; at >= 0; at--)
        {
            var others = chosen.Where((_, index) => index != at);
            if (fits(others.Aggregate(usage, (remaining, occupant) => occupant.SubtractFrom(remaining))))
                chosen.RemoveAt(at);
        }
        return [.. chosen];
    }

    /// <summary>The occupant's share of the node's reserved CPU and memory.</summary>
    private static double SizeOf(Occupant occupant, NodeUsage usage)
    {
        var left = occupant.SubtractFrom(usage);
        return Fraction(usage.NanoCpus, left.NanoCpus) + Fraction(usage.MemoryBytes, left.MemoryBytes);
    }

    private static double Fraction(long before, long after) => before == 0 ? 0 : (before - after) / (double)before;

    private static long Combinations(int of, int count)
    {
        long result = 1;
        for (var at = 0; at < count && result <= MaxTries; at++)
            result = result * (of - at) / (at + 1);
        return result;
    }
}
