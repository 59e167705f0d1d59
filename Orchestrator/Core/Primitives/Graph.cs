namespace Orchestrator.Core.Primitives;

public static class Graph
{
    /// <summary>A breadth-first search. The result begins with the first items.</summary>
    public static List<T> Reachable<T, TKey>(IEnumerable<T> first, Func<T, IEnumerable<T>> next, Func<T, TKey> keyOf)
    {
        HashSet<TKey> known = [];
        List<T> found = [.. first.Where(item => known.Add(keyOf(item)))];
        for (var at = 0; at < found.Count; at++)
            found.AddRange([.. next(found[at]).Where(item => known.Add(keyOf(item)))]);
        return found;
    }
}
