using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Describes one kind of stored object. <see cref="StoredKinds"/> lists all descriptors.</summary>
public abstract class StoredKind(Table table, string name)
{
    public Table Table => table;

    /// <summary>A singular noun, used in API errors and as the type of the kind's events.</summary>
    public string Name => name;

    /// <summary>Null if the kind has no events.</summary>
    internal EventRule? Events { get; init; }

    public abstract Type RecordType { get; }

    /// <summary>The kind's entry in <see cref="StateSnapshot.Tables"/> of the empty state.</summary>
    public abstract object EmptyTable { get; }

    public abstract IStoreObject? Find(StateSnapshot state, string key);

    /// <summary>In key order.</summary>
    public abstract IEnumerable<IStoreObject> Objects(StateSnapshot state);

    public abstract IEnumerable<ChangedKey> ChangedKeys(StateSnapshot before, StateSnapshot after);

    public abstract ITableBuilder ToBuilder(StateSnapshot state);
}

public sealed class StoredKind<T>(Table table, string name) : StoredKind(table, name)
    where T : class, IStoreObject
{
    public override Type RecordType => typeof(T);

    public override object EmptyTable => SortedMap<T>.Empty;

    public override IStoreObject? Find(StateSnapshot state, string key) => state.All(this).GetValueOrDefault(key);

    public override IEnumerable<IStoreObject> Objects(StateSnapshot state) => state.All(this).Values;

    public override IEnumerable<ChangedKey> ChangedKeys(StateSnapshot before, StateSnapshot after) =>
        MapDifference.Between(before.All(this), after.All(this)).Select(change => new ChangedKey(Table, change.Key));

    public override ITableBuilder ToBuilder(StateSnapshot state) => new TableBuilder<T>(state.All(this).ToBuilder());
}
