namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Variables of the caller, and behind them those of <c>.env</c>.</summary>
internal sealed class ProjectVariables(Func<string, string?> outside, IReadOnlyDictionary<string, string?> own)
{
    public const string DefaultFile = ".env";

    /// <summary>They stay in the files as they are written there.</summary>
    public bool StayWritten { get; init; }

    public string? Find(string name) => outside(name) ?? own.GetValueOrDefault(name);

    /// <param name="files">full paths</param>
    /// <param name="named">where they are asked for</param>
    /// <param name="areNeeded">a missing file is an error</param>
    public ProjectVariables Within(
        ImmutableArray<string> files, ComposePlace named, SourceFiles sources, ProblemList problems,
        bool areNeeded = false)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var path in files)
            if (sources.ReadText(path, named, areNeeded) is { } text)
                EnvironmentFile.Read(text, sources.Describe(path), Find, values, problems);
        return new ProjectVariables(Find, values) { StayWritten = StayWritten };
    }
}
