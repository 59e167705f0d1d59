namespace Orchestrator.Core.Primitives;

/// <summary>Filters as Docker defines them: each key has a list of accepted values.</summary>
internal class FilterSet
{
    protected Dictionary<string, List<string>> Values { get; } = new(StringComparer.Ordinal);

    public bool IsEmpty => Values.Count == 0;

    public IEnumerable<string> Keys => Values.Keys;

    /// <summary>The values of a key; empty = not filtered by it.</summary>
    public IReadOnlyList<string> this[string key] => Values.TryGetValue(key, out var list) ? list : [];

    /// <param name="pairs">validated pairs, such as <c>service=web</c></param>
    public static FilterSet OfPairs(IEnumerable<string> pairs)
    {
        var filters = new FilterSet();
        foreach (var group in pairs.Select(pair => pair.Split('=', 2)).GroupBy(parts => parts[0], parts => parts[1]))
            filters.Values[group.Key] = [.. group];
        return filters;
    }

    /// <summary>No value is asked for, or one of them fits.</summary>
    public bool Any(string key, Func<string, bool> fits) => this[key] is { Count: 0 } || this[key].Any(fits);

    public bool AnyPrefix(string key, string actual) =>
        Any(key, prefix => actual.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Each <c>name</c> is there and each <c>name=value</c> equal.</summary>
    public bool Labels(string key, IReadOnlyDictionary<string, string> labels) =>
        this[key].All(wanted => HasLabel(labels, wanted));

    private static bool HasLabel(IReadOnlyDictionary<string, string> labels, string wanted)
    {
        var equals = wanted.IndexOf('=', StringComparison.Ordinal);
        return equals < 0
            ? labels.ContainsKey(wanted)
            : labels.TryGetValue(wanted[..equals], out var value) && value == wanted[(equals + 1)..];
    }
}
