using System.ComponentModel;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The swarmnet API sockets, full or read-only, that replace a task's mount of the Docker socket.</summary>
/// <param name="Engine">the engine's socket</param>
public sealed record TaskSockets(string ApiSocket, string Engine)
{
    /// <summary>Private to the daemon's user. The sockets in it get the engine socket's group and mode, so the host's
    /// docker group could otherwise use them.</summary>
    public string Folder => ApiSocket + ".d";

    public string Full => Path.Combine(Folder, "rw");

    public string ReadOnly => Path.Combine(Folder, "ro");

    /// <summary>False if the API socket's path is too long to derive these paths from it.</summary>
    public bool AreAvailable => Encoding.UTF8.GetByteCount(Full) <= DockerEndpoint.MaxPathBytes;

    public bool IsEngine(string path) => Normalize(path) == Normalize(Engine) || Normalize(path) == "/run/docker.sock";

    /// <returns>the swarmnet socket that has this path; null for any other path</returns>
    public string? FindServed(string path) => new[] { ApiSocket, Full, ReadOnly }.FirstOrDefault(
        socket => Normalize(socket) == Normalize(path));

    /// <exception cref="RuntimeException">Rejected: the task would get more access than its service allows</exception>
    public ContainerSpec Redirect(ContainerSpec container, DockerSocketMode mode)
    {
        var binds = container.Mounts.Where(mount => mount.Type == MountType.Bind).ToArray();
        if (mode == DockerSocketMode.ReadOnly && binds.FirstOrDefault(mount => Exposes(mount.Source)) is { } exposing)
            throw RuntimeException.Rejected($"the Docker socket is to be read-only, but the mount "
                + $"of {exposing.Source} gives full access: mount only /var/run/docker.sock");
        if (mode == DockerSocketMode.Engine || !binds.Any(mount => IsEngine(mount.Source)))
            return container;
        if (!AreAvailable)
            throw RuntimeException.Rejected(
                $"the socket for tasks needs a shorter path than {Full}: start the daemon with a shorter --socket");
        CopyPermissions();
        var source = mode == DockerSocketMode.ReadOnly ? ReadOnly : Full;
        var mounts = container.Mounts.Select(mount =>
            mount.Type == MountType.Bind && IsEngine(mount.Source) ? mount with { Source = source } : mount);
        return container with { Mounts = [.. mounts] };
    }

    /// <summary>Copies the engine socket's group and mode, which tasks that run without root rely on.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine's socket is missing</exception>
    public void CopyPermissions()
    {
        const uint ModeAndOwner = 0x1a;
        if (LibC.statx(LibC.AT_FDCWD, Engine, 0, ModeAndOwner, out var status) != 0)
            throw RuntimeException.Unavailable($"{Engine}: {new Win32Exception().Message}");
        foreach (var path in new[] { Full, ReadOnly }.Where(File.Exists))
            // chown fails if the daemon is not root. The socket then keeps its group and its restrictive mode.
            if (LibC.chown(path, uint.MaxValue, status.Group) == 0)
                File.SetUnixFileMode(path, File.GetUnixFileMode(Engine));
    }

    private static string Normalize(string path)
    {
        var full = MountSources.Normalize($"/{path}") + "/";
        return (full.StartsWith("/var/run/", StringComparison.Ordinal) ? full["/var".Length..] : full).TrimEnd('/');
    }

    /// <summary>Whether a mount of this path contains a socket with full access.</summary>
    private bool Exposes(string source) => FindServed(source) is { } socket
        ? socket != ReadOnly
        : new[] { ApiSocket, Full, Engine }.Any(
            path => Normalize(path).StartsWith(Normalize(source) + "/", StringComparison.Ordinal));
}
