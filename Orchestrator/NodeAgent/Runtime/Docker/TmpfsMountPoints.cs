using Orchestrator.Core.Primitives.Archives;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a tmpfs writable when its container starts again. runc gives a tmpfs the mode of an existing mount
/// point, and the first start has created a missing one with the mode 755.</summary>
internal static class TmpfsMountPoints
{
    private const int DefaultMode = 0b1_111_111_111; // 1777

    /// <summary>Sets the mode of the mount points in the container's own layer. Those of the image keep theirs, as at
    /// the first start. The container must be stopped, so that it cannot replace a directory with a link.</summary>
    public static void Repair(Engine.ContainerInspectResponse container)
    {
        if (container.State is not { Status: "exited" } || container.GraphDriver?.Data is not { } storage
            || !storage.TryGetValue("UpperDir", out var layer))
            return;
        foreach (var mount in (container.HostConfig?.Mounts ?? []).Where(mount => mount.Type == "tmpfs"))
        {
            if (DirectoryIn(layer, mount.Target!) is not { } path)
                continue;
            var mode = (int)(mount.TmpfsOptions?.Mode ?? 0);
            File.SetUnixFileMode(path, (UnixFileMode)(mode == 0 ? DefaultMode : mode & DefaultMode));
        }
    }

    /// <returns>null unless each component is a real directory</returns>
    private static string? DirectoryIn(string layer, string target)
    {
        var path = layer;
        foreach (var name in target.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            path = Path.Join(path, name);
            if (name == ".." || PortableFiles.Stat(path, followsLink: false) is not { Kind: PathKind.Directory })
                return null;
        }
        return path;
    }
}
