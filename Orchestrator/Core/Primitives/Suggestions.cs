namespace Orchestrator.Core.Primitives;

/// <summary>"Did you mean": the nearest names by edit distance, transpositions counted as one.</summary>
public static class Suggestions
{
    private const int MaxSuggestions = 3;

    public static string? DidYouMean(string typed, IEnumerable<string> known)
    {
        var near = Nearest(typed, known);
        return near.Count == 0 ? null : $"Did you mean {string.Join(" or ", near)}?";
    }

    /// <summary>Suggests the names that consist of a stack's prefix and the typed name.</summary>
    public static string? WithStackPrefix(string typed, IEnumerable<string> known)
    {
        var prefixed = known.Where(name => name.EndsWith($"_{typed}", StringComparison.Ordinal))
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).Take(MaxSuggestions).ToList();
        return prefixed.Count == 0 ? null : $"Did you mean {string.Join(" or ", prefixed)}?";
    }

    /// <returns>that suggestion in parentheses, to append to a message; empty if there is none</returns>
    public static string StackPrefixSuffix(string typed, IEnumerable<string> known) =>
        WithStackPrefix(typed, known) is { } hint ? $" ({hint})" : "";

    public static IReadOnlyList<string> Nearest(string typed, IEnumerable<string> known)
    {
        var limit = Math.Max(1, typed.Trim('-').Length / 3);
        return known.Distinct(StringComparer.Ordinal)
            .Select(name => (Name: name, Rank: Rank(typed, name)))
            .Where(candidate => candidate.Rank <= limit)
            .OrderBy(candidate => candidate.Rank)
            .ThenBy(candidate => candidate.Name, StringComparer.Ordinal)
            .Take(MaxSuggestions)
            .Select(candidate => candidate.Name)
            .ToList();
    }

    private static int Rank(string typed, string name) =>
        typed.Length >= 3 && name.StartsWith(typed, StringComparison.OrdinalIgnoreCase) ? 0 : Distance(typed, name);

    public static int Distance(string a, string b)
    {
        var beforePrevious = new int[b.Length + 1];
        var previous = Enumerable.Range(0, b.Length + 1).ToArray();
        for (var i = 1; i <= a.Length; i++)
        {
            var row = new int[b.Length + 1];
            row[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                var change = Same(a[i - 1], b[j - 1]) ? 0 : 1;
                row[j] = Math.Min(Math.Min(row[j - 1], previous[j]) + 1, previous[j - 1] + change);
                if (i > 1 && j > 1 && Same(a[i - 1], b[j - 2]) && Same(a[i - 2], b[j - 1]))
                    row[j] = Math.Min(row[j], beforePrevious[j - 2] + 1);
            }
            (beforePrevious, previous) = (previous, row);
        }
        return previous[b.Length];
    }

    private static bool Same(char a, char b) => char.ToLowerInvariant(a) == char.ToLowerInvariant(b);
}
