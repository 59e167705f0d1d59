namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// The engine's view of containers on the cluster's overlay networks, including those that are not tasks. All calls
/// throw <see cref="RuntimeException"/> when the engine fails.
/// </summary>
public interface IEngineAttachments
{
    /// <summary>Ids of all endpoints that the engine has on these networks.</summary>
    Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct);

    /// <summary>By endpoint: its DNS names, the container's name first. Only containers that have started.</summary>
    Task<Dictionary<string, ImmutableArray<string>>> NamesAsync(IReadOnlySet<string> endpoints, CancellationToken ct);

    /// <summary>Starts containers whose restart failed without the network driver: the engine never retries.</summary>
    /// <returns>whether all of them have started</returns>
    Task<bool> RestartFailedAsync(CancellationToken ct);
}
