using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.Stacks;

/// <summary>The planner's options, and its only access to the client's files and environment.</summary>
public sealed record ComposeInput
{
    public required string Name { get; init; }

    /// <summary>Later files override earlier ones. Relative paths start from the first file's folder.</summary>
    public required ImmutableArray<string> Files { get; init; }

    /// <summary>The enabled profiles; <c>*</c> enables all. Services without a profile are always enabled.</summary>
    public ImmutableArray<string> Profiles { get; init; } = [];

    /// <summary>Env files that are read instead of <c>.env</c>. Later files override earlier ones.</summary>
    public ImmutableArray<string> EnvironmentFiles { get; init; } = [];

    /// <summary><c>COMPOSE_FILE</c> selected the files, so the working directory's <c>.env</c> comes first.</summary>
    public bool IsSelectedByVariable { get; init; }

    public bool Builds { get; init; }

    public required string Folder { get; init; }

    public required string Home { get; init; }

    /// <summary>Reads an environment variable; null if it is not set.</summary>
    public required Func<string, string?> Variable { get; init; }

    /// <summary>The content at a full path; null when there is no such file.</summary>
    public required Func<string, byte[]?> ReadFile { get; init; }

    /// <summary>The mode and owner at a full path; null if they are unknown.</summary>
    public Func<string, FileStat?> Stat { get; init; } = _ => null;
}
