namespace Orchestrator.Client.Stacks;

/// <summary>What people ask for, and what their machine lends: nothing else of it is touched.</summary>
public sealed record ComposeInput
{
    /// <summary>Of the stack; in front of the names of all that is made.</summary>
    public required string Name { get; init; }

    /// <summary>Later ones win. The folder of the first is the one that relative paths start from.</summary>
    public required ImmutableArray<string> Files { get; init; }

    /// <summary>Those of the files' services that are wanted besides the ones without a profile; <c>*</c> = all.
    /// </summary>
    public ImmutableArray<string> Profiles { get; init; } = [];

    /// <summary>They replace <c>.env</c>, and later ones win.</summary>
    public ImmutableArray<string> EnvironmentFiles { get; init; } = [];

    /// <summary><c>COMPOSE_FILE</c> has selected the files, so the present folder's <c>.env</c> comes first.</summary>
    public bool IsSelectedByVariable { get; init; }

    /// <summary>The images of services with a <c>build</c> section will be built.</summary>
    public bool Builds { get; init; }

    /// <summary>Whether the stack runs an earlier build with this generated <c>name:tag</c>.</summary>
    public Func<string, bool> IsBuildDeployed { get; init; } = _ => false;

    /// <summary>The present folder.</summary>
    public required string Folder { get; init; }

    /// <summary>What <c>~</c> stands for.</summary>
    public required string Home { get; init; }

    /// <summary>Of the caller's environment; null when it is not set.</summary>
    public required Func<string, string?> Variable { get; init; }

    /// <summary>The content at a full path; null when there is no such file.</summary>
    public required Func<string, byte[]?> ReadFile { get; init; }
}
