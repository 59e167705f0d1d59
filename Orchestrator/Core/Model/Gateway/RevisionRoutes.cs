namespace Orchestrator.Core.Model;

/// <summary>The routes and gateway options of one revision's tasks.</summary>
[MessagePackObject]
public sealed record RevisionRoutes
{
    /// <summary>The <see cref="RoutedTask.Revision"/> of those tasks; 0 for the newest spec.</summary>
    [Key(0)] public ulong Revision { get; init; }

    [Key(1)] public ImmutableArray<HttpRoute> Routes { get; init; } = [];

    /// <inheritdoc cref="HttpService.Gateway"/>
    [Key(2)] public GatewayPolicy Gateway { get; init; } = new();

    [Key(3)] public ImmutableArray<RouteScope> Scopes { get; init; } = [];
}
