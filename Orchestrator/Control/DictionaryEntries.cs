using System.Runtime.InteropServices;

namespace Orchestrator.Control;

internal static class DictionaryEntries
{
    /// <summary>A reference to the key's value, which is added as null or zero if it is missing. It is valid until the
    /// next change of the dictionary. <c>cache.Entry(key) ??= Compute()</c> is a GetOrAdd without a closure.</summary>
    public static ref TValue? Entry<TKey, TValue>(this Dictionary<TKey, TValue> dictionary, TKey key)
        where TKey : notnull => ref CollectionsMarshal.GetValueRefOrAddDefault(dictionary, key, out _);
}
