namespace Orchestrator.Client.Syntax;

/// <summary><c>key=value</c> texts: labels, sysctls, options, environment.</summary>
public static class KeyValues
{
    /// <summary>Adds or replaces one pair. A key without <c>=</c> gets an empty value.</summary>
    public static IReadOnlyDictionary<string, string> With(IReadOnlyDictionary<string, string>? map, string text)
    {
        var key = KeyOf(text);
        if (string.IsNullOrWhiteSpace(key))
            throw new FormatException($"\"{text}\" has no key: write key=value");
        var result = Sorted(map ?? ImmutableDictionary<string, string>.Empty);
        result[key] = text.Length > key.Length ? text[(key.Length + 1)..] : "";
        return result;
    }

    public static IReadOnlyDictionary<string, string>? Without(
        IReadOnlyDictionary<string, string>? map, IReadOnlyList<string> keys) =>
        map is null || keys.Count == 0 ? map : Sorted(map.ExceptBy(keys, pair => pair.Key, StringComparer.Ordinal));

    private static SortedDictionary<string, string> Sorted(IEnumerable<KeyValuePair<string, string>> pairs) =>
        new(pairs.ToDictionary(), StringComparer.Ordinal);

    public static string KeyOf(string text) =>
        text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var at ? text[..at] : text;

    public static void Put<T>(List<T> items, T item, Func<T, string?> keyOf)
    {
        var key = keyOf(item);
        var index = items.FindIndex(old => keyOf(old) == key);
        if (index < 0)
            items.Add(item);
        else
            items[index] = item;
    }
}
