namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Variables for interpolation. The caller's environment takes precedence over <c>.env</c>.</summary>
internal sealed class ProjectVariables(
    Func<string, string?> environment, IReadOnlyDictionary<string, string?> fromFiles)
{
    public const string DefaultFile = ".env";

    /// <summary>Disables interpolation.</summary>
    public bool AreLiteral { get; init; }

    public string? Find(string name) => environment(name) ?? fromFiles.GetValueOrDefault(name);

    /// <summary>Adds the variables of env files, with lower precedence than the current ones.</summary>
    /// <param name="files">full paths</param>
    /// <param name="origin">the location that refers to the files</param>
    public ProjectVariables WithFiles(
        ImmutableArray<string> files, SourceLocation origin, SourceFiles sources, ProblemList problems,
        bool areRequired = false)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var path in files)
            if (sources.ReadText(path, origin, areRequired) is { } text)
                new EnvironmentFile(text, sources.Describe(path), Find, values, problems).Read();
        return new ProjectVariables(Find, values) { AreLiteral = AreLiteral };
    }
}
