namespace Orchestrator.Core.Model;

/// <summary>The agent pings other nodes' routers, and sends one report, or none if it has no router.</summary>
[MessagePackObject]
public sealed record DataPathStreamRequest : StreamRequest
{
    /// <summary>Node numbers.</summary>
    [Key(0)] public ImmutableArray<int> Nodes { get; init; } = [];
}

[MessagePackObject]
public sealed record DataPathReport
{
    public const int MaxBytes = 256 * 1024;

    /// <summary>Node numbers.</summary>
    [Key(0)] public ImmutableArray<int> Responding { get; init; } = [];
}
