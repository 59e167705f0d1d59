using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The paths of a container whose files its replica's next task finds again. Pure.</summary>
public static class KeptData
{
    /// <summary>Named volumes and host paths that are writable, except for sockets and system paths.</summary>
    public static IEnumerable<Mount> MountsOf(ContainerSpec container) =>
        WritableMounts.Of(container).Where(mount => MountSources.IsData(MountSources.Normalize(mount.Source)));

    /// <param name="path">a <c>VOLUME</c> of the container's image, in a service that keeps such volumes</param>
    public static bool IncludesImageVolume(ContainerSpec container, string path) =>
        !ImageVolumes.IsTemporary(path) && !HasMountAt(container, path) && !MountsOf(container)
            .Any(mount => MountSources.IsWithin(MountSources.Normalize(mount.Target), MountSources.Normalize(path)));

    public static bool HasMountAt(ContainerSpec container, string path) =>
        container.Mounts.Any(mount => MountSources.Normalize(mount.Target) == MountSources.Normalize(path));
}
