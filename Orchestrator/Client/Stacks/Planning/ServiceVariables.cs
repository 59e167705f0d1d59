using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>What containers find in their environment: from files first, then what the service says itself.</summary>
internal static class ServiceVariables
{
    private const string EnvFile = "env_file";

    public static IReadOnlyList<string>? Of(Section service, StackReading reading)
    {
        var values = new SortedDictionary<string, string?>(StringComparer.Ordinal);
        foreach (var (name, value) in FromFiles(service, EnvFile, reading))
            if ((value ?? reading.Variables.Find(name)) is { } known)
                values[name] = known;
        foreach (var (name, text) in service.Pairs("environment"))
            values[name] = text.IsNull ? reading.Variables.Find(name) : text.Text;

        // A name alone takes the variable away that the image sets.
        return values.Count == 0 ? null
            : [.. values.Select(pair => pair.Value is null ? pair.Key : $"{pair.Key}={pair.Value}")];
    }

    /// <summary>Of all files that the key names, the later ones behind the earlier.</summary>
    public static IEnumerable<KeyValuePair<string, string?>> FromFiles(
        Section service, string key, StackReading reading)
    {
        if (service.Find(key) is not { } files)
            return [];
        // Only the short form of env_file is also read by docker stack deploy.
        return ShortForms.List(files).Items.SelectMany(item => item is YamlText text
            ? Read(new Source(text.Text, text.Place) { IsReadByDocker = key == EnvFile }, reading, service.Problems)
            : service.Of(item, service.At(key)) is { } part ? Read(part, reading) : []);
    }

    private static IEnumerable<KeyValuePair<string, string?>> Read(Section file, StackReading reading)
    {
        var path = file.Text("path");
        var (isNeeded, isRaw) = (file.Flag("required") ?? true, file.Word("format", "raw") is not null);
        file.Close();
        if (path is not null)
            return Read(new Source(path, file.PlaceOf("path"), isNeeded, isRaw), reading, file.Problems);
        file.Error("path is missing");
        return [];
    }

    private static IEnumerable<KeyValuePair<string, string?>> Read(
        Source source, StackReading reading, ProblemList problems)
    {
        var full = reading.Sources.FullPath(source.Path, source.Place.Source.Folder);
        if (reading.Sources.ReadText(full, source.Place, source.IsNeeded) is not { } text)
            return [];
        var rewritten = new List<(string Name, ComposePlace Place)>();
        var values = EnvironmentFile.Read(text, reading.Sources.Describe(full), reading.Variables.Find, problems,
            source.IsRaw, (name, place) => rewritten.Add((name, place)));
        // Names only: the values are often passwords.
        if (source.IsReadByDocker && rewritten.Count > 0)
            problems.Warning(rewritten[0].Place, $"{string.Join(", ", rewritten.Select(one => one.Name))}: quotes, $, "
                + "comments and spaces are interpreted as in Compose, but docker stack deploy keeps them. Use "
                + $"env_file: [{{path: {source.Path}, format: raw}}] to keep them, or omit format there to "
                + "silence this warning");
        return values;
    }

    private sealed record Source(string Path, ComposePlace Place, bool IsNeeded = true, bool IsRaw = false)
    {
        public bool IsReadByDocker { get; init; }
    }
}
