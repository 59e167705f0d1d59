using Orchestrator.Model;

namespace Orchestrator.Runtime;

/// <summary>A runtime that has named volumes.</summary>
public interface IVolumeRuntime
{
    /// <summary>Deletes the volume and the stopped task containers that hold it. Succeeds if it is gone.</summary>
    /// <exception cref="RuntimeException">Rejected: a retry will not help</exception>
    Task RemoveVolumeAsync(VolumeReference volume, CancellationToken ct);

    /// <summary>Calls back whenever a named volume is created or removed. Ends when the connection is lost.</summary>
    /// <exception cref="RuntimeException">the engine is unreachable</exception>
    Task WatchVolumesAsync(Action changed, CancellationToken ct);
}
