using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

internal static class MountPaths
{
    /// <returns>normalized; null unless it is a bind mount, or a volume that binds a directory</returns>
    public static string? HostPathOf(Mount mount)
    {
        var path = mount.Type == MountType.Bind ? mount.Source : VolumeDrivers.BoundPath(mount.Volume?.Driver);
        return path is null ? null : MountSources.Normalize(path);
    }
}
