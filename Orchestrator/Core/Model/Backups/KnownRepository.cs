namespace Orchestrator.Core.Model;

/// <summary>A restic repository that the cluster has opened with a secret. The record outlives policies, runs and the
/// secret's versions. It shows that a missing repository has vanished, and has the passwords that opened it.</summary>
/// <remarks>It is not <see cref="INamespaced"/>, so it does not block the removal of its namespace.</remarks>
[MessagePackObject]
public sealed record KnownRepository : StoreObject
{
    [Key(0)] public required string Location { get; init; }

    /// <summary>The namespace of <see cref="PasswordSecret"/>.</summary>
    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public required string PasswordSecret { get; init; }

    /// <summary>The repository is in S3 or on a network file system. Otherwise each node has its own.</summary>
    [Key(4)] public bool IsShared { get; init; }

    /// <summary>The node that opened it last; null if that was an unknown leader.</summary>
    [Key(5)] public NodeId? NodeId { get; init; }

    /// <summary>The newest password that opened it; empty if unknown.</summary>
    [Key(6)] public string Password { get; init; } = "";

    /// <summary>Other passwords to try, newest first. They include the first one that opened the repository. Rotations
    /// do not remove its key, so it also works in a cluster that is restored from an old backup.</summary>
    [Key(7)] public ImmutableArray<string> EarlierPasswords { get; init; } = [];

    /// <summary>Why the secret's current value could not be added as a key; otherwise empty.</summary>
    [Key(8)] public string Error { get; init; } = "";

    /// <summary>The <see cref="Error"/> is that the repository was not found.</summary>
    [Key(9)] public bool IsMissing { get; init; }

    public override string Key =>
        $"{Namespace} {PasswordSecret.ToLowerInvariant()} {(IsShared ? "*" : NodeId?.Value)} {Location}";

    public bool IsVisibleFrom(NodeId? node) => IsShared || (node is not null && NodeId == node);

    public bool IsOf(string ns, BackupRepository repository) => Namespace == ns && Location == repository.Location
        && PasswordSecret.Equals(repository.PasswordSecret, StringComparison.OrdinalIgnoreCase);

    /// <summary>Omits the passwords.</summary>
    public override string ToString() => $"repository {Location}";
}
