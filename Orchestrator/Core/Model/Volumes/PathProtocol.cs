using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>The agent sends one <see cref="PathReport"/>. Since version 0.5.</summary>
[MessagePackObject]
public sealed record PathStreamRequest : StreamRequest
{
    /// <summary>Absolute.</summary>
    [Key(0)] public ImmutableArray<string> Paths { get; init; } = [];
}

[MessagePackObject]
public sealed record PathReport
{
    public const int MaxBytes = 1024;

    /// <summary>Each path is a file, or a folder that is not empty.</summary>
    [Key(0)] public bool HasAll { get; init; }

    /// <summary>No path is a socket or a device, or would be on a shared file system.</summary>
    [Key(1)] public bool OnLocalDisk { get; init; }
}
