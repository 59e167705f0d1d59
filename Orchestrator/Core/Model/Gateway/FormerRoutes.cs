using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>What a service serves beyond its spec, until the new owner of a route is ready.</summary>
[MessagePackObject]
public sealed record FormerRoutes
{
    /// <summary>They have left its spec.</summary>
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>The gateway's options as they were when the spec had the routes.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>The names of other services' pending routes whose requests still reach a wider route of this one.
    /// </summary>
    [Key(2)] public ImmutableArray<string> Covered { get; init; } = [];

    /// <summary>The deployment no longer has the service, so its tasks stay as they are until it is pruned.</summary>
    [Key(3)] public bool IsPruned { get; init; }
}
