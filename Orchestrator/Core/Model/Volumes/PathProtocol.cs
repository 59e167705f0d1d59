namespace Orchestrator.Core.Model;

/// <summary>Requests a <see cref="PathReport"/> on absolute host paths from an agent.</summary>
[MessagePackObject]
public sealed record PathStreamRequest : StreamRequest
{
    [Key(0)] public ImmutableArray<string> Paths { get; init; } = [];

    /// <summary>Requests <see cref="PathReport.IsUnchanged"/> for this period, which ends now. It is no time, because
    /// the node's clock may differ.</summary>
    [Key(1)] public TimeSpan? Period { get; init; }

    /// <summary>Relative to the paths. The engine creates these, which is no change.</summary>
    [Key(2)] public ImmutableArray<string> MountPoints { get; init; } = [];
}

[MessagePackObject]
public sealed record PathReport
{
    /// <summary>Each path is a file, or a folder that is not empty.</summary>
    [Key(0)] public bool HasAll { get; init; }

    /// <summary>No path is a socket or a device, or lies on a shared file system such as NFS.</summary>
    [Key(1)] public bool OnLocalDisk { get; init; }

    /// <summary>A path does not exist.</summary>
    [Key(2)] public bool HasMissing { get; init; }

    /// <summary>All paths lead to one file or folder, as through symbolic links.</summary>
    [Key(3)] public bool AreSame { get; init; }

    /// <summary>No file was written, added or deleted in the request's period.</summary>
    [Key(4)] public bool IsUnchanged { get; init; }
}
