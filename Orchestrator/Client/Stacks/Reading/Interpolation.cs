namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Interpolates variables in all values of a file. Keys are not interpolated.</summary>
internal sealed class Interpolation(ProjectVariables variables, ProblemList problems)
{
    /// <summary>The keys that lead to the current value.</summary>
    private readonly List<string> _path = [];

    // An anchor can repeat a value in several places. Its error is reported only once.
    private readonly HashSet<(SourceLocation, string)> _reported = [];

    private long _expandedLength;

    public YamlMap Apply(YamlMap file) => new(
        [.. file.Entries.Select(entry => IsIgnored(entry.Key) ? entry : Apply(entry))], file.Location);

    /// <summary>A user-defined <c>x-</c> key. Anchored content is interpolated where it is used.</summary>
    public static bool IsExtension(string key) => key.StartsWith("x-", StringComparison.Ordinal);

    /// <summary>A top-level extension other than our own, which is an ordinary section.</summary>
    public static bool IsIgnored(string key) => IsExtension(key) && !OwnSections.Contains(key);

    public static ImmutableArray<string> OwnSections { get; } = ["x-swarmnet-names", SemanticsKey.Name];

    private YamlValue Apply(YamlValue value) => value switch
    {
        YamlText text => Apply(text),
        YamlList list => new YamlList([.. list.Items.Select(Apply)], list.Location) { Tag = list.Tag },
        YamlMap map => new YamlMap([.. map.Entries.Select(Apply)], map.Location) { Tag = map.Tag },
        _ => value,
    };

    private YamlEntry Apply(YamlEntry entry)
    {
        _path.Add(entry.Key);
        var value = Apply(entry.Value);
        _path.RemoveAt(_path.Count - 1);
        return entry with { Value = value };
    }

    private YamlText Apply(YamlText text)
    {
        if (!text.Text.Contains('$', StringComparison.Ordinal))
            return text;
        var used = new Dictionary<string, bool>(StringComparer.Ordinal);
        try
        {
            var expanded = VariableText.Expand(text.Text, name => variables.Find(name, used), name =>
            {
                used[name] = false;
                problems.Warning(text.Location, $"the variable {name} is not set, so an empty string is used. "
                    + $"Set a default with ${{{name}:-text}}");
            });
            _expandedLength += expanded.Length;
            if (_expandedLength > YamlReader.MaxSize)
                throw problems.Fatal(
                    text.Location, $"after interpolation, the file is larger than {YamlReader.MaxSize / 1_000_000} MB");
            return text with { Text = expanded, IsQuoted = true, Written = text.Text, Variables = used };
        }
        catch (FormatException e)
        {
            // The value may be a password, so the error names only its key.
            if (_reported.Add((text.Location, text.Text)))
                problems.Error(text.Location, $"{string.Join('.', _path.Select(Excerpt.Of))}: {e.Message}");
            return text;
        }
    }
}
