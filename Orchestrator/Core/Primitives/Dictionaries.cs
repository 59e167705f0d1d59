using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives;

public static class Dictionaries
{
    /// <summary>Also stores a result that is null, and allows the function to change the dictionary.</summary>
    public static TValue GetOrAdd<TKey, TValue>(this Dictionary<TKey, TValue> map, TKey key, Func<TKey, TValue> create)
        where TKey : notnull => map.TryGetValue(key, out var value) ? value : map[key] = create(key);

    /// <summary>A reference to the key's value, which is added as null or zero if it is missing. It is valid until the
    /// next change of the dictionary. Unlike GetOrAdd, <c>cache.Entry(key) ??= Compute()</c> needs no closure.
    /// </summary>
    public static ref TValue? Entry<TKey, TValue>(this Dictionary<TKey, TValue> map, TKey key)
        where TKey : notnull => ref CollectionsMarshal.GetValueRefOrAddDefault(map, key, out _);
}
