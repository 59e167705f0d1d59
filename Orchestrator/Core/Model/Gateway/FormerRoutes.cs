using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Routes that have left a service's spec, and that it serves until their new owner is ready.</summary>
[MessagePackObject]
public sealed record FormerRoutes
{
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>The gateway's options as they were when the spec had the routes.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;
}
