namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A runtime whose containers are managed by a separate daemon, which can stop or hang.</summary>
public interface IEngineRuntime
{
    /// <summary>Which of the containers have no process, according to the kernel. Needs no engine.</summary>
    /// <returns>none when that cannot be determined</returns>
    IReadOnlySet<string> FindDead(IEnumerable<string> containerIds);

    /// <summary>The container's image volumes as they are now. Needs no engine.</summary>
    ImmutableArray<ImageVolume> CheckVolumes(string containerId) => [];

    /// <summary>Whether a shutdown or crash of the engine may have ended or removed the container.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine is down, or is shutting down</exception>
    Task<bool> EndedWithEngineAsync(ContainerObservation ended, CancellationToken ct);

    /// <summary>Whether a client of the engine has recently sent the container a signal.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine is down, or is shutting down</exception>
    Task<bool> WasSignaledAsync(string containerId, CancellationToken ct);
}
