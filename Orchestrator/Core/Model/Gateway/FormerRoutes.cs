using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>Routes that a service still serves after their removal, until their new owner is ready.</summary>
[MessagePackObject]
public sealed record FormerRoutes
{
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>The gateway's options as they were when the spec had the routes.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>The names of other services' pending routes whose requests still match a wider route here.</summary>
    [Key(2)] public ImmutableArray<string> Covered { get; init; } = [];

    /// <summary>The deployment no longer has the service, so its tasks stay as they are until it is pruned.</summary>
    [Key(3)] public bool IsPruned { get; init; }
}
