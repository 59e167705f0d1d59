using Orchestrator.Model;
using Orchestrator.Primitives.Collections;

namespace Orchestrator.Store;

/// <summary>Compares two states of which one came from the other; it costs what has changed.</summary>
internal static class StateDifference
{
    /// <summary>The objects that are not the same in both.</summary>
    public static ImmutableArray<ChangedKey> Between(StateSnapshot before, StateSnapshot after) =>
    [
        .. Keys(Table.Clusters, before.Clusters, after.Clusters),
        .. Keys(Table.Nodes, before.Nodes, after.Nodes),
        .. Keys(Table.Networks, before.Networks, after.Networks),
        .. Keys(Table.Secrets, before.Secrets, after.Secrets),
        .. Keys(Table.Configs, before.Configs, after.Configs),
        .. Keys(Table.Hooks, before.Hooks, after.Hooks),
        .. Keys(Table.Services, before.Services, after.Services),
        .. Keys(Table.ServiceHooks, before.ServiceHooks, after.ServiceHooks),
        .. Keys(Table.Volumes, before.Volumes, after.Volumes),
        .. Keys(Table.Revisions, before.Revisions, after.Revisions),
        .. Keys(Table.Tasks, before.Tasks, after.Tasks),
        .. Keys(Table.Containers, before.Containers, after.Containers),
        .. Keys(Table.PageTokens, before.PageTokens, after.PageTokens),
    ];

    private static IEnumerable<ChangedKey> Keys<T>(Table table, SortedMap<T> before, SortedMap<T> after)
        where T : class => MapDifference.Between(before, after).Select(change => new ChangedKey(table, change.Key));
}
