namespace Orchestrator.Core.Primitives;

public static class Dictionaries
{
    public static TValue GetOrAdd<TKey, TValue>(this Dictionary<TKey, TValue> map, TKey key, Func<TKey, TValue> create)
        where TKey : notnull => map.TryGetValue(key, out var value) ? value : map[key] = create(key);
}
