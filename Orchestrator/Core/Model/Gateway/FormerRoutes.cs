namespace Orchestrator.Core.Model;

/// <summary>HTTP routes that move to another service. The old service serves them until the new one is ready.</summary>
[MessagePackObject]
public sealed record FormerRoutes
{
    [Key(0)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <summary>The service's gateway labels from before the routes were removed from its spec.</summary>
    [Key(1)] public ImmutableSortedDictionary<string, string> Labels { get; init; } = StringMap.Empty;

    /// <summary>Other services' pending routes (host and path) that match a wildcard or path prefix of this service,
    /// which therefore still serves them.</summary>
    [Key(2)] public ImmutableArray<string> Covered { get; init; } = [];

    /// <summary>The service was removed from its stack. Its tasks are not updated, and it is pruned later.</summary>
    [Key(3)] public bool IsPruned { get; init; }
}
