namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Compares the definitions that two included files have for one object. The same text can differ in meaning,
/// because each included project has its own folder and variables.</summary>
/// <param name="areLiteral">the variables are not interpolated, so a text that has one may equal any other</param>
internal sealed class IncludedDefinitions(SourceFiles sources, bool areLiteral)
{
    /// <param name="section">such as <c>networks</c></param>
    public bool AreEqual(string section, YamlEntry first, YamlEntry second) =>
        first.KeyLocation == second.KeyLocation
        || AreEqual(Normalize(section, first), Normalize(section, second), FileMerge.ChildPath(section, first.Key));

    /// <summary>Merging a definition with itself converts the short forms of its maps and lists.</summary>
    private static YamlValue Normalize(string section, YamlEntry entry)
    {
        if (entry.Value is YamlMap body && body.Find("external") is YamlText { Text: "true" }
            && body.Find("name") is null) // the key is the default name
            entry = entry with { Value = body.With("name", new YamlText(entry.Key, IsQuoted: true, body.Location)) };
        var map = new YamlMap([entry], entry.KeyLocation);
        return new FullPaths("").Rewrite(FileMerge.Merge(map, map, section), section).Find(entry.Key)
            ?? new YamlMap([], entry.KeyLocation);
    }

    private bool AreEqual(YamlValue first, YamlValue second, string path) => (first, second) switch
    {
        (YamlText one, YamlText other) => AreEqual(one, other, path),
        (YamlList one, YamlList other) => one.Items.Length == other.Items.Length
            && one.Items.Zip(other.Items).All(pair => AreEqual(pair.First, pair.Second, path)),
        (YamlMap one, YamlMap other) => AreEqual(one, other, path),
        _ => false,
    };

    private bool AreEqual(YamlText first, YamlText second, string path)
    {
        if (first.IsNull || second.IsNull)
            return first.IsNull == second.IsNull;
        if (areLiteral && $"{first.Text}{second.Text}".Contains('$', StringComparison.Ordinal))
            return true;
        return first.Text == second.Text && (path is not ("secrets.*.environment" or "configs.*.environment")
            || ValueOfVariable(first) == ValueOfVariable(second));
    }

    private bool AreEqual(YamlMap first, YamlMap second, string path)
    {
        // The default context is the file's folder.
        if (path == "services.*.build" && first.Find("context") is null
            && first.Location.Source.Folder != second.Location.Source.Folder)
            return false;
        var values = second.Entries.ToLookup(entry => entry.Key, entry => entry.Value, StringComparer.Ordinal);
        return first.Entries.Length == second.Entries.Length && first.Entries.All(entry =>
            values[entry.Key].Any(value => AreEqual(entry.Value, value, FileMerge.ChildPath(path, entry.Key))));
    }

    private string? ValueOfVariable(YamlText name) =>
        sources.Variables.GetValueOrDefault(name.Location.Source)?.Find(name.Text);
}
