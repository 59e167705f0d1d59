using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The paths of a container whose files its replica's next task finds again. Pure.</summary>
public static class KeptData
{
    /// <summary>Named volumes and host paths that are writable, except for sockets and system paths.</summary>
    public static IEnumerable<Mount> MountsOf(ContainerSpec container) =>
        WritableMounts.Of(container).Where(mount => MountSources.IsData(MountSources.Normalize(mount.Source)));

    public static bool HasMountAt(ContainerSpec container, string path) =>
        container.Mounts.Any(mount => MountSources.Normalize(mount.Target) == MountSources.Normalize(path));
}
