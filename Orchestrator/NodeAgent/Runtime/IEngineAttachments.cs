namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// The engine's view of containers on the cluster's overlay networks, including those that are not tasks. All calls
/// throw <see cref="RuntimeException"/> when the engine fails.
/// </summary>
public interface IEngineAttachments
{
    Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct);

    /// <summary>The DNS names of each started container by endpoint ID. The container's name comes first.</summary>
    Task<Dictionary<string, ImmutableArray<string>>> NamesAsync(IReadOnlySet<string> endpoints, CancellationToken ct);

    /// <summary>Starts the containers that failed to restart while the network driver was unavailable. The engine
    /// never retries them.</summary>
    /// <returns>whether all of them have started</returns>
    Task<bool> RestartFailedAsync(CancellationToken ct);
}
