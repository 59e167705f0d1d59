using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>One table of the next snapshot, independent of its record type.</summary>
public interface ITableBuilder
{
    IStoreObject? Find(string key);

    void Put(IStoreObject value);

    void Remove(string key);

    /// <summary>The entry for <see cref="StateSnapshot.Tables"/>.</summary>
    object ToImmutable();
}

internal sealed class TableBuilder<T>(SortedMapBuilder<T> rows) : ITableBuilder where T : class, IStoreObject
{
    public IStoreObject? Find(string key) => rows.GetValueOrDefault(key);

    public void Put(IStoreObject value) => rows[value.Key] = (T)value;

    public void Remove(string key) => rows.Remove(key);

    public object ToImmutable() => rows.ToImmutable();
}
