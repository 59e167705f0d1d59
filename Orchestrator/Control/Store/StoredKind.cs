using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Describes one kind of stored object. <see cref="StoredKinds"/> lists all descriptors.</summary>
public abstract class StoredKind(Table table, string name, int format)
{
    public Table Table => table;

    /// <summary>A singular noun, used in API errors and as the type of the kind's events.</summary>
    public string Name => name;

    /// <summary>The version of the Raft log's format that introduced the kind.</summary>
    public int Format => format;

    /// <summary>Null if the kind has no events.</summary>
    internal EventRule? Events { get; init; }

    public abstract Type RecordType { get; }

    /// <summary>The kind's entry in <see cref="StateSnapshot.Tables"/> of the empty state.</summary>
    public abstract object EmptyTable { get; }

    /// <summary>The lowest format version that can carry a change. The value is null unless it is a put.</summary>
    public abstract int RequiredFormat(IStoreObject? value);

    public abstract IStoreObject? Find(StateSnapshot state, string key);

    /// <summary>In key order.</summary>
    public abstract IEnumerable<IStoreObject> Objects(StateSnapshot state);

    public abstract IEnumerable<ChangedKey> ChangedKeys(StateSnapshot before, StateSnapshot after);

    public abstract ITableBuilder ToBuilder(StateSnapshot state);
}

public sealed class StoredKind<T>(Table table, string name, int format) : StoredKind(table, name, format)
    where T : class, IStoreObject
{
    /// <summary>For records that gained fields later: the format required by the fields that an object uses.</summary>
    public Func<T, int>? FieldFormat { get; init; }

    public override Type RecordType => typeof(T);

    public override object EmptyTable => SortedMap<T>.Empty;

    public override int RequiredFormat(IStoreObject? value) =>
        value is null || FieldFormat is null ? Format : Math.Max(Format, FieldFormat((T)value));

    public override IStoreObject? Find(StateSnapshot state, string key) => state.All(this).GetValueOrDefault(key);

    public override IEnumerable<IStoreObject> Objects(StateSnapshot state) => state.All(this).Values;

    public override IEnumerable<ChangedKey> ChangedKeys(StateSnapshot before, StateSnapshot after) =>
        MapDifference.Between(before.All(this), after.All(this)).Select(change => new ChangedKey(Table, change.Key));

    public override ITableBuilder ToBuilder(StateSnapshot state) => new TableBuilder<T>(state.All(this).ToBuilder());
}
