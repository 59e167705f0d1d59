namespace Orchestrator.Core.Primitives;

/// <summary>Filters as Docker defines them: each key has a list of accepted values.</summary>
public class FilterSet
{
    protected Dictionary<string, List<string>> Values { get; } = new(StringComparer.Ordinal);

    public IEnumerable<string> Keys => Values.Keys;

    public IReadOnlyList<string> this[string key] => Values.TryGetValue(key, out var list) ? list : [];

    /// <param name="pairs">validated pairs, such as <c>service=web</c></param>
    public static FilterSet OfPairs(IEnumerable<string> pairs)
    {
        var filters = new FilterSet();
        foreach (var group in pairs.Select(pair => pair.Split('=', 2)).GroupBy(parts => parts[0], parts => parts[1]))
            filters.Values[group.Key] = [.. group];
        return filters;
    }

    public bool Any(string key, Func<string, bool> matches) => this[key] is { Count: 0 } || this[key].Any(matches);

    public bool AnyPrefix(string key, string actual) =>
        Any(key, prefix => actual.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>True if every <c>name</c> filter names a label, and every <c>name=value</c> filter matches.</summary>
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
