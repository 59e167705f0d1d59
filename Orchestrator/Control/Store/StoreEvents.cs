using Orchestrator.Core.Names;

namespace Orchestrator.Control.Store;

/// <summary>Derives the events of a transaction from the rules of the kinds that it changes. Pure.</summary>
internal static class StoreEvents
{
    public static EventLog After(StateSnapshot before, Transaction transaction, StateSnapshot after)
    {
        var at = TimeOf(before.Events, transaction);
        // Version 0.1 has recorded no events, so all managers restart the log here to stay identical.
        if (before.Format < Formats.Events && after.Format >= Formats.Events && before.Cluster is not null)
            return EventLog.After(after.Index, at);
        var batch = new EventBatch(before, after, at);
        foreach (var change in FinalChanges(transaction))
            if (change.Kind != ChangeKind.Precondition)
                StoredKinds.Of(change.Table).Events?.Emit(batch, change);
        if (transaction.Leader.Length > 0 && after.Nodes.GetValueOrDefault(transaction.Leader) is { } leader)
            EventRules.EmitNewLeader(batch, leader);
        return batch.ToLog();
    }

    /// <summary>An object that is changed several times has one event.</summary>
    private static ImmutableArray<Change> FinalChanges(Transaction transaction)
    {
        if (!transaction.Changes.Any(static change => change.BaseVersion == Change.SameTransaction))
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
