namespace Orchestrator.Control.Scheduling.Preemption;

/// <summary>Finds the fewest tasks to preempt on a node. Ties are broken by eviction order.</summary>
internal static class VictimSearch
{
    /// <summary>Limits the sets tried per node. Beyond it, the largest tasks are chosen greedily.</summary>
    private const int MaxAttempts = 4096;

    /// <param name="placedTasks">the possible victims, in eviction order</param>
    /// <param name="allocated">the node's allocation with all of them</param>
    /// <param name="fits">whether the pending task fits with a given allocation; must be monotonic</param>
    /// <returns>null if evicting all of them is not enough</returns>
    public static ImmutableArray<PlacedTask>? Find(
        IReadOnlyList<PlacedTask> placedTasks, NodeAllocation allocated, Func<NodeAllocation, bool> fits)
    {
        if (!fits(PlacedTask.SubtractAll(placedTasks, allocated)))
            return null;
        var greedyVictims = LargestFirst(placedTasks, allocated, fits);
        var attempts = MaxAttempts;
        for (var count = 1; count <= greedyVictims.Length; count++)
        {
            if (Combinations(placedTasks.Count, count) > attempts)
                break;
            if (FirstSufficientSet(placedTasks, 0, count, allocated, fits, ref attempts) is { } fewest)
                return [.. fewest];
        }
        return greedyVictims;
    }

    private static List<PlacedTask>? FirstSufficientSet(IReadOnlyList<PlacedTask> placedTasks, int from, int count,
        NodeAllocation allocated, Func<NodeAllocation, bool> fits, ref int attempts)
    {
        for (var at = from; at + count <= placedTasks.Count; at++)
        {
            var left = placedTasks[at].SubtractFrom(allocated);
            if (count == 1)
            {
                attempts--;
                if (fits(left))
                    return [placedTasks[at]];
            }
            else if (FirstSufficientSet(placedTasks, at + 1, count - 1, left, fits, ref attempts) is { } rest)
                return [placedTasks[at], .. rest];
        }
        return null;
    }

    /// <summary>Optimal for a single resource. Otherwise a small set without redundant victims.</summary>
    private static ImmutableArray<PlacedTask> LargestFirst(
        IReadOnlyList<PlacedTask> placedTasks, NodeAllocation allocated, Func<NodeAllocation, bool> fits)
    {
        var chosen = new List<PlacedTask>();
        var left = allocated;
        foreach (var placed in placedTasks.OrderByDescending(placed => SizeOf(placed, allocated)))
        {
            if (fits(left))
                break;
            chosen.Add(placed);
            left = placed.SubtractFrom(left);
        }
        for (var at = chosen.Count - 1; at >= 0; at--)
            if (fits(PlacedTask.SubtractAll(chosen.Where((_, index) => index != at), allocated)))
                chosen.RemoveAt(at);
        return [.. chosen];
    }

    /// <summary>The task's share of the node's reserved CPU and memory.</summary>
    private static double SizeOf(PlacedTask placed, NodeAllocation allocated)
    {
        var left = placed.SubtractFrom(allocated);
        return Fraction(allocated.NanoCpus, left.NanoCpus) + Fraction(allocated.MemoryBytes, left.MemoryBytes);
    }

    private static double Fraction(long before, long after) => before == 0 ? 0 : (before - after) / (double)before;

    private static long Combinations(int of, int count)
    {
        long result = 1;
        for (var at = 0; at < count && result <= MaxAttempts; at++)
            result = result * (of - at) / (at + 1);
        return result;
    }
}
