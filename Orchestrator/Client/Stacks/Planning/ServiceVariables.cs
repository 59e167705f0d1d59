using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Builds a container's environment. <c>environment</c> overrides <c>env_file</c>.</summary>
internal static class ServiceVariables
{
    private const string EnvFile = "env_file";

    public static IReadOnlyList<string>? Of(Section service, ProjectSources project)
    {
        var inline = service.Pairs("environment").ToDictionary(
            pair => pair.Key,
            pair => pair.Value.IsNull ? project.Inherit(service, pair.Key, pair.Value.Location) : pair.Value.Text);
        var values = new SortedDictionary<string, string?>(StringComparer.Ordinal);
        var incomplete = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in FromFiles(service, EnvFile, project, inline, incomplete)
            .Where(pair => pair.Value is not null))
            values[name] = value;
        foreach (var (name, value) in inline)
            values[name] = value;
        foreach (var (name, unset) in incomplete.Where(pair => !inline.ContainsKey(pair.Key)))
            project.UnsetInFiles.Add(new() { Key = service.PathOf($"environment.{name}"), Name = unset });
        // A name without a value unsets the image's variable.
        return values.Count == 0 ? null
            : [.. values.Select(pair => pair.Value is null ? pair.Key : $"{pair.Key}={ValueOf(pair.Value)}")];

        string ValueOf(string text) => project.IsCompose ? TemplateText.Escape(text) : text;
    }

    /// <summary>Reads all files of the key. A later file overrides an earlier one, and may refer to it.</summary>
    /// <param name="inline">further variables that the files may refer to</param>
    /// <param name="incomplete">see <see cref="EnvironmentFile.Incomplete"/></param>
    public static Dictionary<string, string?> FromFiles(
        Section service, string key, ProjectSources project, Dictionary<string, string?>? inline = null,
        Dictionary<string, string>? incomplete = null)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var item in service.Find(key) is { } files ? ShortForms.List(files).Items : [])
            if (SourceOf(item, service, key, project.IsCompose) is { } source)
                Read(source, project.Sources, LookUp, values, incomplete ?? [], service.Problems);
        return values;

        string? LookUp(string name) => project.Variables.Find(name) ?? inline?.GetValueOrDefault(name);
    }

    private static Source? SourceOf(YamlValue item, Section service, string key, bool isCompose)
    {
        // Only the short form of env_file is also read by docker stack deploy.
        if (item is YamlText text)
            return new Source(text.Text, text.Location) { IsReadByDocker = key == EnvFile && !isCompose };
        if (service.Of(item, service.PathOf(key)) is not { } file)
            return null;
        var path = file.Text("path");
        var (isRequired, isRaw) = (file.Flag("required") ?? true, file.Choice("format", "raw") is not null);
        file.ReportUnknownKeys();
        if (path is not null)
            return new Source(path, file.LocationOf("path"), isRequired, isRaw);
        file.Error("path is missing");
        return null;
    }

    private static void Read(
        Source source, SourceFiles files, Func<string, string?> lookUp, Dictionary<string, string?> values,
        Dictionary<string, string> incomplete, ProblemList problems)
    {
        var full = files.FullPath(source.Path, source.Location.Source.Folder);
        if (files.ReadText(full, source.Location, source.IsRequired) is not { } text)
            return;
        var file = new EnvironmentFile(text, files.Describe(full), lookUp, values, problems)
        {
            IsRaw = source.IsRaw, Incomplete = incomplete,
        };
        file.Read();
        var rewritten = file.Rewritten;
        // Names only: the values are often passwords.
        if (source.IsReadByDocker && rewritten.Count > 0)
            problems.Warning(rewritten[0].Location, $"{string.Join(", ", rewritten.Select(v => v.Name))}: quotes, $, "
                + "comments and spaces are interpreted as in Compose, but docker stack deploy keeps them. Use "
                + $"env_file: [{{path: {source.Path}, format: raw}}] to keep them, or omit format there to "
                + "silence this warning");
    }

    private sealed record Source(string Path, SourceLocation Location, bool IsRequired = true, bool IsRaw = false)
    {
        public bool IsReadByDocker { get; init; }
    }
}
