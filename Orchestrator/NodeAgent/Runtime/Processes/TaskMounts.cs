using System.ComponentModel;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;
using static Orchestrator.NodeAgent.Runtime.Processes.SystemCalls;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Mounts a task's directories in the calling thread's own mount namespace. A missing target is never created on the
/// host: <see cref="TmpfsShadows"/> covers its nearest existing ancestor, and the target is created in that tmpfs. Each
/// mount is first prepared at a staging path in the task's directory, and then moved into place.
/// </summary>
internal sealed class TaskMounts(TaskDirectory directory)
{
    /// <summary>The task controls the content of these mounts, so symbolic links in them are never followed.</summary>
    private readonly List<string> _mountedTargets = [];

    /// <summary>Directories that exist only in this namespace.</summary>
    private readonly HashSet<string> _privateDirectories = new(StringComparer.Ordinal);

    /// <summary>Open until <see cref="Apply"/> ends, because the mount calls refer to them by path.</summary>
    private readonly List<SafeFileHandle> _handles = [];

    /// <exception cref="Win32Exception">a mount failed</exception>
    internal void Apply(ImmutableArray<MountPlan> mounts)
    {
        using var shadows = new TmpfsShadows();
        try
        {
            // Opened first, because a mount may hide the data directory.
            var taskRoot = PathOf(Track(FileCalls.OpenRoot(directory.Path)));
            var sources = mounts.OrderBy(mount => mount.Target.Count(c => c == '/')) // outer mounts before nested ones
                .Select(mount => (Mount: mount, Source: OpenSource(mount))).ToList();
            foreach (var (mount, source) in sources)
                Attach(mount, PathOf(source), taskRoot, shadows);
            shadows.MakeReadOnly();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new Win32Exception(0, $"cannot mount the task's volumes: {e.Message}");
        }
        finally
        {
            _handles.ForEach(handle => handle.Dispose());
        }
    }

    private SafeFileHandle OpenSource(MountPlan mount)
    {
        var handle = Track(FileCalls.OpenRoot(mount.Source));
        var names = PathComponents(mount.Subpath);
        for (var i = 0; i < names.Length; i++)
        {
            var path = $"{PathOf(handle)}/{names[i]}";
            var isFile = i == names.Length - 1 && FileCalls.Stat(path, followsLink: false)?.Kind == PathKind.File;
            handle = OpenOrCreate(handle, names[i], isFile, $"the subpath {mount.Subpath}");
        }
        return handle;
    }

    /// <summary>Stages the mount at a private path, because the task can rename entries in its volumes.</summary>
    private void Attach(MountPlan mount, string source, string taskRoot, TmpfsShadows shadows)
    {
        var isFile = !Directory.Exists(source);
        var point = OpenMountPoint(mount.Target, isFile, taskRoot, shadows);
        var stage = CreateMountPoint(isFile ? $"{taskRoot}/stage.file" : $"{taskRoot}/stage", isFile);
        Mount(source, stage, LibC.MS_BIND | LibC.MS_REC, $"mount {mount.Source}");
        // A named volume may hold the files of other tasks, other nodes and backups.
        var flags = (mount.ReadOnly ? LibC.MS_RDONLY : 0)
            | (mount.Volume.Length > 0 ? LibC.MS_NOSUID | LibC.MS_NODEV : 0);
        if (flags != 0)
            RemountWithFlags(stage, flags);
        _mountedTargets.Add(RealPath(point));
        Mount(stage, PathOf(point), LibC.MS_MOVE, $"mount {mount.Source} at {mount.Target}");
    }

    /// <summary>Opens the target. Its missing parts are created in an earlier mount or in a shadow.</summary>
    private SafeFileHandle OpenMountPoint(string target, bool isFile, string taskRoot, TmpfsShadows shadows)
    {
        var (ancestor, rest) = WalkHostDirectories(target);
        if (rest.Length > 0 && NeedsShadow(ancestor, rest[0]))
        {
            _privateDirectories.Add(ancestor);
            shadows.Cover(ancestor, CreateMountPoint($"{taskRoot}/stage", isFile: false));
        }
        var handle = Track(FileCalls.OpenRoot(ancestor));
        for (var i = 0; i < rest.Length; i++)
        {
            handle = OpenOrCreate(handle, rest[i], isFile && i == rest.Length - 1, $"the target {target}");
            _privateDirectories.Add(RealPath(handle));
        }
        return handle;
    }

    /// <summary>Follows the target, including the host's links, up to an earlier mount or a non-directory.</summary>
    /// <returns>the real path of the last directory reached, and the target's components below it</returns>
    private (string Ancestor, string[] Below) WalkHostDirectories(string target)
    {
        var names = PathComponents(target);
        var path = "/";
        for (var i = 0; i < names.Length; i++)
        {
            var next = Path.Join(path, names[i]);
            if (IsInsideEarlierMount(path) || !Directory.Exists(next))
                return (path, names[i..]);
            path = RealPath(Track(FileCalls.OpenRoot(next)));
        }
        return (path, []);
    }

    /// <summary>Whether the entry is missing, and creating it would change a directory of the host.</summary>
    private bool NeedsShadow(string parent, string name) =>
        !IsInsideEarlierMount(parent) && !Path.Exists(Path.Join(parent, name)) && !_privateDirectories.Contains(parent);

    private bool IsInsideEarlierMount(string path) =>
        _mountedTargets.Exists(target => MountSources.IsWithin(path, target));

    /// <summary>Follows no link. A new directory gets the owner and mode of its parent.</summary>
    private SafeFileHandle OpenOrCreate(SafeFileHandle parent, string name, bool isFile, string label)
    {
        var path = $"{PathOf(parent)}/{name}";
        var stat = FileCalls.Stat(PathOf(parent), followsLink: true)!;
        var isNew = !isFile && FileCalls.CreateDirectory(parent, name, stat.Mode);
        if (isFile)
            FileCalls.CreateFile(parent, name)?.Dispose(); // a file that is open for writing prevents a remount
        var handle = isFile ? FileCalls.OpenFilePath(parent, name) : FileCalls.OpenDirectory(parent, name);
        if (handle is null)
            throw new IOException(FileCalls.Stat(path, followsLink: false)?.Kind switch
            {
                null => $"{label} does not exist and cannot be created",
                PathKind.Link => $"{name} in {label} is a symbolic link",
                _ => $"{name} in {label} is not a {(isFile ? "file" : "directory")}",
            });
        Track(handle);
        if (isNew)
        {
            Check(LibC.fchown((int)handle.DangerousGetHandle(), (uint)stat.User, (uint)stat.Group),
                $"change the owner of {label}");
            File.SetUnixFileMode(handle, stat.Mode);
        }
        return handle;
    }

    private SafeFileHandle Track(SafeFileHandle handle)
    {
        _handles.Add(handle);
        return handle;
    }

    private static string[] PathComponents(string path) =>
        [.. path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(name => name != ".")];

    private static string RealPath(SafeFileHandle handle) => new FileInfo(PathOf(handle)).LinkTarget!;
}
