using System.ComponentModel;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The swarmnet API sockets, full or restricted, that replace a task's mount of the Docker socket.</summary>
/// <param name="Engine">the engine's socket</param>
public sealed record TaskSockets(string ApiSocket, string Engine, TaskListeners Listeners)
{
    /// <summary>How many characters of a task's ID name its socket. The length of a socket's path is limited.</summary>
    private const int IdLength = 10;

    /// <summary>Private to the daemon's user. The sockets in it get the engine socket's group and mode, so the host's
    /// docker group could otherwise use them.</summary>
    public string Folder => ApiSocket + ".d";

    public string Full => Path.Combine(Folder, "rw");

    public string ReadOnly => Path.Combine(Folder, "ro");

    /// <summary>False if the API socket's path is too long to derive these paths from it.</summary>
    public bool AreAvailable => Encoding.UTF8.GetByteCount(Full) <= DockerEndpoint.MaxPathBytes;

    /// <summary>The task's own socket, for <see cref="DockerSocketMode.Inspect"/>.</summary>
    public string PathOf(TaskId task) => Path.Combine(Folder, task.Value[^Math.Min(IdLength, task.Value.Length)..]);

    public bool IsOfTask(string path) => Path.GetDirectoryName(path) == Folder && path != Full && path != ReadOnly;

    public bool IsEngine(string path) => Normalize(path) == Normalize(Engine) || Normalize(path) == "/run/docker.sock";

    /// <returns>the swarmnet socket that has this path; null for any other path</returns>
    public string? FindServed(string path) => new[] { ApiSocket, Full, ReadOnly }.FirstOrDefault(
        socket => Normalize(socket) == Normalize(path)) ?? (IsOfTask(path) ? path : null);

    /// <summary>Gives the container's mounts of the Docker socket the access that its service has chosen.</summary>
    /// <param name="task">the assignment as it applies to this container</param>
    /// <inheritdoc cref="Redirect(ContainerSpec, DockerSocketMode)"/>
    public ContainerSpec Redirect(ContainerSpec container, Assignment task)
    {
        if (container.Mounts.Any(mount => Inspects(task, mount)))
        {
            var path = Listen(PathOf(task.TaskId));
            var mounts = container.Mounts.Select(mount => Inspects(task, mount) ? mount with { Source = path } : mount);
            container = container with { Mounts = [.. mounts] };
        }
        return Redirect(container, ServiceOptions.DockerSocket.Read(task.ServiceLabels));
    }

    /// <summary>Call it before a container starts: an earlier daemon may have created it.</summary>
    /// <inheritdoc cref="Redirect(ContainerSpec, Assignment)"/>
    public void BeforeStart(Assignment task)
    {
        if (task.Template.Container.Mounts.Any(mount => Inspects(task, mount)))
            Listen(PathOf(task.TaskId));
    }

    /// <summary>Opens the socket of a task, unless it is open.</summary>
    /// <returns>the path</returns>
    /// <exception cref="RuntimeException">the socket cannot be created</exception>
    public string Listen(string path)
    {
        RequireShort(path);
        FileErrors.OrThrow(() => Listeners.Open(path), e => RuntimeException.Unavailable(e.Message));
        CopyPermissions(path);
        return path;
    }

    /// <exception cref="RuntimeException">Rejected: the task would get more access than its service allows</exception>
    public ContainerSpec Redirect(ContainerSpec container, DockerSocketMode mode)
    {
        var binds = container.Mounts.Where(mount => mount.Type == MountType.Bind).ToArray();
        if (mode == DockerSocketMode.ReadOnly && binds.FirstOrDefault(mount => Exposes(mount.Source)) is { } exposing)
            throw RuntimeException.Rejected($"the Docker socket is to be read-only, but the mount "
                + $"of {exposing.Source} gives full access: mount only /var/run/docker.sock");
        if (mode == DockerSocketMode.Engine || !binds.Any(mount => IsEngine(mount.Source)))
            return container;
        RequireShort(Full);
        CopyPermissions();
        var source = mode == DockerSocketMode.ReadOnly ? ReadOnly : Full;
        var mounts = container.Mounts.Select(mount =>
            mount.Type == MountType.Bind && IsEngine(mount.Source) ? mount with { Source = source } : mount);
        return container with { Mounts = [.. mounts] };
    }

    /// <summary>Copies the engine socket's group and mode, which tasks that run without root rely on.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine's socket is missing</exception>
    public void CopyPermissions() => CopyPermissions(Full, ReadOnly);

    private void CopyPermissions(params string[] paths)
    {
        const uint ModeAndOwner = 0x1a;
        if (LibC.statx(LibC.AT_FDCWD, Engine, 0, ModeAndOwner, out var status) != 0)
            throw RuntimeException.Unavailable($"{Engine}: {new Win32Exception().Message}");
        foreach (var path in paths.Where(File.Exists))
            // chown fails if the daemon is not root. The socket then keeps its group and its restrictive mode.
            if (LibC.chown(path, uint.MaxValue, status.Group) == 0)
                File.SetUnixFileMode(path, File.GetUnixFileMode(Engine));
    }

    private static void RequireShort(string path)
    {
        if (Encoding.UTF8.GetByteCount(path) > DockerEndpoint.MaxPathBytes)
            throw RuntimeException.Rejected(
                $"the socket for tasks needs a shorter path than {path}: start the daemon with a shorter --socket");
    }

    /// <summary>Whether the mount gets the task's own socket. The daemon's socket serves Docker's API too.</summary>
    private bool Inspects(Assignment task, Mount mount)
    {
        var mustInspect = task.ServiceLabels.ContainsKey(ServiceOptions.DockerSocket.Label)
            ? ServiceOptions.DockerSocket.Read(task.ServiceLabels) == DockerSocketMode.Inspect
            : task.RestrictsSockets && mount.ReadOnly;
        return mustInspect && mount.Type == MountType.Bind
            && (IsEngine(mount.Source) || FindServed(mount.Source) == ApiSocket || FindServed(mount.Source) == Full);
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
