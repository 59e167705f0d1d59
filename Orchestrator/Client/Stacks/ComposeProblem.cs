namespace Orchestrator.Client.Stacks;

/// <param name="Path">absolute</param>
/// <param name="Folder">where its relative paths start</param>
public sealed record ComposeFile(string Path, string Name, string Folder);

/// <summary>A source location. Lines start at 1; line 0 means the whole file.</summary>
public readonly record struct SourceLocation(ComposeFile Source, int Line)
{
    public override string ToString() => Line == 0 ? Source.Name : $"{Source.Name}:{Line}";
}

public sealed record ComposeProblem(SourceLocation Location, string Text, bool IsError)
{
    /// <summary>The key or field that <see cref="Text"/> starts with, before a colon; may be empty.</summary>
    public string Subject { get; init; } = "";

    /// <summary>For a warning that Compose's semantics would resolve: its part of the hint that suggests them.
    /// </summary>
    public string? Difference { get; init; }

    public string Detail => Subject.Length == 0 ? Text : Text[(Subject.Length + 2)..];

    public override string ToString() => $"{Location}: {(IsError ? "" : "warning: ")}{Text}";
}

public sealed class ComposeException(ImmutableArray<ComposeProblem> problems) : Exception(string.Join('\n', problems))
{
    public ImmutableArray<ComposeProblem> Problems { get; } = problems;
}
