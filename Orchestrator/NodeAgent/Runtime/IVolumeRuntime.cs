namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The containers that count beside the standalone ones that can write.</summary>
[Flags]
public enum PathUsers
{
    None = 0,
    Readers = 1,
    Tasks = 2,
}

public interface IVolumeRuntime
{
    /// <summary>The host directory with the volume's data; null if the volume is missing or has another ID.</summary>
    /// <exception cref="RuntimeException">Rejected: the daemon cannot reach the data as a directory</exception>
    Task<string?> LocateVolumeAsync(VolumeReference volume, CancellationToken ct);

    /// <summary>Creates an empty local volume that is labelled with the ID, unless it exists with that ID.</summary>
    /// <returns>the host directory for its data</returns>
    /// <exception cref="RuntimeException">Rejected: another volume has the name</exception>
    Task<string> CreateVolumeAsync(VolumeReference volume, CancellationToken ct);

    /// <summary>The name of a running container, task or not, that mounts the volume; null if none does.</summary>
    Task<string?> FindVolumeUserAsync(VolumeReference volume, CancellationToken ct);

    /// <summary>The name of a running container that mounts one of the host paths, or something inside it.</summary>
    Task<string?> FindPathUserAsync(string[] paths, PathUsers users, CancellationToken ct) =>
        Task.FromResult<string?>(null);

    /// <summary>Deletes the volume and the stopped task containers that mount it. Succeeds if it is gone.</summary>
    /// <exception cref="RuntimeException">Rejected: a retry will not help</exception>
    Task RemoveVolumeAsync(VolumeReference volume, CancellationToken ct);

    /// <summary>Replaces the set of anonymous volumes that outlive their containers although they have no identity
    /// file yet.</summary>
    void RetainVolumes(IEnumerable<string> engineNames)
    {
    }

    /// <summary>Calls back whenever a named volume is created or removed. Ends when the connection is lost.</summary>
    /// <exception cref="RuntimeException">the engine is unreachable</exception>
    Task WatchVolumesAsync(Action changed, CancellationToken ct);
}
