using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

public static class MountPaths
{
    /// <returns>the normalized path of a bind mount, or of a volume that binds a directory; otherwise null</returns>
    public static string? HostPathOf(Mount mount)
    {
        var path = mount.Type == MountType.Bind ? mount.Source : VolumeDrivers.BindPathOf(mount.Volume?.Driver);
        return path is null ? null : MountSources.Normalize(path);
    }
}
