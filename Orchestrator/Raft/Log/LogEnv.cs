using Microsoft.Extensions.Logging;

namespace Orchestrator.Raft.Log;

public sealed record LogEnv
{
    public required string Directory { get; init; }

    public required ILogDisk Disk { get; init; }

    public required LogKeys Keys { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>A new segment begins when the last one has this many bytes.</summary>
    public long SegmentBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The preallocation step. Most small flushes take half the time if the length does not change.</summary>
    public long ReserveBytes { get; init; } = 1024 * 1024;
}
