using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

internal static class StateChanges
{
    /// <summary>The rows that exist in both tables, and differ.</summary>
    public static IEnumerable<(T Old, T New)> Updated<T>(SortedMap<T> before, SortedMap<T> after)
        where T : class, IStoreObject =>
        Written(before, after).Where(row => before.ContainsKey(row.Key)).Select(row => (before[row.Key], row));

    public static IEnumerable<T> Deleted<T>(SortedMap<T> before, SortedMap<T> after)
        where T : class, IStoreObject =>
        from change in MapDifference.Between(before, after)
        where !after.ContainsKey(change.Key)
        select before[change.Key];

    /// <summary>The rows that were created or updated.</summary>
    public static IEnumerable<T> Written<T>(SortedMap<T> before, SortedMap<T> after)
        where T : class, IStoreObject =>
        from change in MapDifference.Between(before, after)
        where after.ContainsKey(change.Key)
            && after[change.Key].Meta.Version != before.GetValueOrDefault(change.Key)?.Meta.Version
        select after[change.Key];
}
