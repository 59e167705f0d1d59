namespace Orchestrator.Control.Stacks;

public enum ReleaseKind
{
    Deployment,
    Rollback,

    /// <summary>A secret or config has got a new version.</summary>
    Rotation,
    Webhook,
}

/// <summary>A command that changes services, as far as it concerns the one-shots of one namespace.</summary>
public sealed record Release(ReleaseKind Kind)
{
    /// <summary>The names of the services that the command covers, whether they change or not. Another one-shot whose
    /// template changes follows a rotated secret or config.</summary>
    public ImmutableHashSet<string> Services { get; init; } = [];

    /// <summary>The images that were built for this deployment, or that it takes from another stack.</summary>
    public IReadOnlyList<string> BuiltImages { get; init; } = [];

    public IReadOnlyList<ProjectFiles> Files { get; init; } = [];

    /// <summary>The revision that a rollback returns to; null for the other kinds.</summary>
    public StackRevision? Target { get; init; }
}

/// <summary>A project path that a one-shot mounts from its node, as the deploying client has found it.</summary>
/// <param name="Source">as in the mount</param>
/// <param name="Name">relative to the project folder</param>
/// <param name="Digest"><c>METHOD:HEX</c>; empty if the files cannot be compared</param>
public sealed record ProjectFiles(string Source, string Name, string Digest)
{
    /// <summary>The last change of any entry; null if the digest ignores what tasks write.</summary>
    public DateTimeOffset? ChangedAt { get; init; }

    /// <summary>Why there is no digest.</summary>
    public string Problem { get; init; } = "";
}
