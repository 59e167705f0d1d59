using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The paths of a container whose files its replica's next task finds again. Pure.</summary>
public static class KeptData
{
    public static bool HasMountAt(ContainerSpec container, string path) =>
        container.Mounts.Any(mount => MountSources.Normalize(mount.Target) == MountSources.Normalize(path));
}
