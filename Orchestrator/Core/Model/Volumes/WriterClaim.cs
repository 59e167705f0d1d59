namespace Orchestrator.Core.Model;

/// <summary>A task's exclusive right to write to a mount, from its permission to start until its confirmed end.
/// </summary>
[MessagePackObject]
public sealed record WriterClaim
{
    /// <summary>The mount's target; empty for all mounts, including those shared from another service.</summary>
    [Key(0)] public string Target { get; init; } = "";

    /// <summary>The claimed directory below the target, with a leading slash; empty for the target itself.</summary>
    [Key(1)] public string Path { get; init; } = "";

    [Key(2)] public ClaimScope Scope { get; init; }

    /// <summary>The user has made the claim with the label. It covers the target in all containers of a pod.</summary>
    [Key(3)] public bool IsDeclared { get; init; }

    /// <summary>The name of the pod's container that has the mount; empty for the main container.</summary>
    [Key(4)] public string Container { get; init; } = "";

    /// <summary>The server whose data directory is claimed. Such a claim covers only that server's own files.</summary>
    [Key(5)] public DatabaseKind Server { get; init; }

    /// <summary>See <see cref="DataDirectory.IsAssumed"/>.</summary>
    [Key(6)] public bool IsPathAssumed { get; init; }

    /// <summary>Describes the service that has the claim with the same image and command; usually empty.</summary>
    [Key(7)] public string CopiedFrom { get; init; } = "";

    /// <summary>A node has found the mount's host path on a file system that other nodes can mount too.</summary>
    [Key(8)] public bool IsOnSharedFileSystem { get; init; }
}

/// <summary>The tasks that a claim excludes. Each value includes the previous ones.</summary>
public enum ClaimScope
{
    /// <summary>The task's replacement, and the commands of <c>exec --new</c>.</summary>
    Replica = 0,

    /// <summary>The service's other tasks.</summary>
    Service = 1,

    /// <summary>The tasks of other services that have a claim of this scope.</summary>
    All = 2,
}

public enum DatabaseKind
{
    None = 0,
    Postgres = 1,
    MySql = 2,
    MongoDb = 3,
    Redis = 4,
}
