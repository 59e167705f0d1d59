namespace Orchestrator.Core.Model;

/// <summary>Requests a <see cref="PathReport"/> on absolute host paths from an agent.</summary>
[MessagePackObject]
public sealed record PathStreamRequest : StreamRequest
{
    [Key(0)] public ImmutableArray<string> Paths { get; init; } = [];
}

[MessagePackObject]
public sealed record PathReport
{
    public const int MaxBytes = 1024;

    /// <summary>Each path is a file, or a folder that is not empty.</summary>
    [Key(0)] public bool HasAll { get; init; }

    /// <summary>No path is a socket or a device, or lies on a shared file system such as NFS.</summary>
    [Key(1)] public bool OnLocalDisk { get; init; }

    /// <summary>A path does not exist.</summary>
    [Key(2)] public bool HasMissing { get; init; }

    /// <summary>All paths lead to one file or folder, as through symbolic links.</summary>
    [Key(3)] public bool AreSame { get; init; }
}
