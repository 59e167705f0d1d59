using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>Appends a transaction's events to the event log. Each resource type has its own rules. Pure.</summary>
internal static class StoreEvents
{
    public static EventLog After(StateSnapshot before, Transaction transaction, StateSnapshot after)
    {
        var at = TimeOf(before.Events, transaction);
        // Version 0.1 recorded no events. After the upgrade, all managers start an empty event log at the same index.
        if (before.Format < Formats.Events && after.Format >= Formats.Events && before.Cluster is not null)
            return EventLog.After(after.Index, at);
        var batch = new EventBatch(before, after, at) { HasDetails = after.Format >= Formats.DataDefaults };
        var hasClusterEvents = after.Format >= Formats.DataDefaults;
        foreach (var change in LastChangePerObject(transaction))
            if (change.Kind != ChangeKind.Precondition && (hasClusterEvents || change.Table != Table.Clusters))
                StoredKinds.Of(change.Table).Events?.Emit(batch, change);
        if (transaction.Leader.Length > 0 && after.Nodes.GetValueOrDefault(transaction.Leader) is { } leader)
            EventRules.EmitNewLeader(batch, leader);
        return batch.ToLog();
    }

    private static ImmutableArray<Change> LastChangePerObject(Transaction transaction)
    {
        var writesObjectTwice = transaction.Changes.Any(static change => change.BaseVersion == Change.SameTransaction);
        if (!writesObjectTwice)
            return transaction.Changes;
        return transaction.Changes.Where(change => change.Kind != ChangeKind.Precondition)
            .GroupBy(change => (change.Table, change.Key), (_, same) => same.Last()).ToImmutableArray();
    }

    /// <summary>The proposal time, estimated for entries of version 0.1. Never goes backwards.</summary>
    private static DateTimeOffset TimeOf(EventLog events, Transaction transaction)
    {
        var at = transaction.At;
        if (at == default)
            foreach (var change in transaction.Changes)
                if (change.Value is { Meta.UpdatedAt: var updated } && updated > at)
                    at = updated;
        return at > events.NewestAt ? at : events.NewestAt;
    }
}
