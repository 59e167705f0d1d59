namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Variables for interpolation. The caller's environment takes precedence over <c>.env</c>.</summary>
internal sealed class ProjectVariables(
    Func<string, string?> environment, IReadOnlyDictionary<string, string?> fromFiles)
{
    public const string DefaultFile = ".env";

    /// <summary>Disables interpolation.</summary>
    public bool AreLiteral { get; init; }

    /// <inheritdoc cref="EnvironmentFile.Incomplete"/>
    private Dictionary<string, string> Incomplete { get; init; } = [];

    public string? Find(string name) => environment(name) ?? fromFiles.GetValueOrDefault(name);

    /// <param name="used">receives the entries for <see cref="YamlText.Variables"/></param>
    public string? Find(string name, Dictionary<string, bool> used)
    {
        var value = Find(name);
        if (value is [_, ..])
            used[name] = true;
        if (Incomplete.TryGetValue(name, out var unset))
            used[unset] = false;
        return value;
    }

    /// <summary>Adds the variables of env files, with lower precedence than the current ones.</summary>
    /// <param name="files">full paths</param>
    /// <param name="origin">the location that refers to the files</param>
    public ProjectVariables WithFiles(
        ImmutableArray<string> files, SourceLocation origin, SourceFiles sources, ProblemList problems,
        bool areRequired = false)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        var incomplete = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var path in files)
            if (sources.ReadText(path, origin, areRequired) is { } text)
                new EnvironmentFile(text, sources.Describe(path), Find, values, problems) { Incomplete = incomplete }
                    .Read();
        var effective = incomplete.Where(one => Find(one.Key) is null && values.GetValueOrDefault(one.Key) is not null);
        return new(Find, values) { AreLiteral = AreLiteral, Incomplete = Incomplete.Concat(effective).ToDictionary() };
    }
}
