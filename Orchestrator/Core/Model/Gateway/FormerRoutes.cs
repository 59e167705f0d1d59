using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>HTTP routes that a service's spec has lost. It serves them until their new service is ready.</summary>
[MessagePackObject]
public sealed record FormerRoutes
{
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>The gateway's options as they were when the spec had the routes.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>Other services' new routes (host and path) that a shorter path or wildcard here still serves.</summary>
    [Key(2)] public ImmutableArray<string> Covered { get; init; } = [];

    /// <summary>The deployment no longer has the service, so its tasks stay as they are until it is pruned.</summary>
    [Key(3)] public bool IsPruned { get; init; }
}
