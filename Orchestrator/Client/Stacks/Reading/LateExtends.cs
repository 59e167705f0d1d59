namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Docker Compose resolves <c>extends</c> in each file. A deployed stack may depend on merging the files
/// first: a worker that extends <c>web</c> gets the production settings of <c>web</c>.</summary>
internal static class LateExtends
{
    private const string Key = "extends";

    /// <returns>the services for which the order matters; their <c>extends</c> is resolved after the merge</returns>
    public static HashSet<string> Find(List<YamlMap> files, ProblemList problems)
    {
        var late = new HashSet<string>(StringComparer.Ordinal);
        if (files.Count == 1)
            return late;
        var sections = files.Select(file => file.Find("services")).OfType<YamlMap>().ToList();
        var definitions = sections.SelectMany(section => section.Entries, (section, entry) => (section, entry))
            .ToLookup(pair => pair.entry.Key, pair => pair.section);
        foreach (var section in sections)
            foreach (var entry in section.Entries)
            {
                if ((entry.Value as YamlMap)?.Find(Key) is not { } extends)
                    continue;
                // The order is irrelevant if this is the first definition, and no other file defines one of its bases.
                var isFirst = ReferenceEquals(definitions[entry.Key].First(), section);
                if (isFirst && BasesOf(entry.Key, section).All(name => definitions[name].SequenceEqual([section])))
                    continue;
                late.Add(entry.Key);
                problems.Warning(extends.Location, $"services.{Excerpt.Of(entry.Key)}.{Key}",
                    "it is resolved after the "
                    + "files are merged, although Docker Compose would resolve it before: check the result with "
                    + "swarmnet stack config");
            }
        return late;
    }

    /// <summary>The services in the same file that the service extends, directly or transitively.</summary>
    private static HashSet<string> BasesOf(string service, YamlMap section)
    {
        var bases = new HashSet<string>(StringComparer.Ordinal);
        var name = BaseOf(service, section);
        while (name is not null && bases.Add(name))
            name = BaseOf(name, section);
        return bases;
    }

    private static string? BaseOf(string service, YamlMap section) =>
        (section.Find(service) as YamlMap)?.Find(Key) switch
        {
            YamlText name => name.Text,
            YamlMap options when options.Find("file") is null => (options.Find("service") as YamlText)?.Text,
            _ => null,
        };
}
