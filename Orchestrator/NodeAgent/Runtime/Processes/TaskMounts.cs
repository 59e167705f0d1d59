using System.ComponentModel;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Mounts a task's directories in the calling thread's own mount namespace. A missing target is never created on the
/// host: its nearest existing ancestor is shadowed by a tmpfs, into which the ancestor's entries are bound. Each mount
/// is first prepared at a staging path in the task's directory, and then moved into place.
/// </summary>
internal sealed class TaskMounts(TaskDirectory directory)
{
    private const int MaxShadowedEntries = 10_000;

    /// <summary>The flags that <c>statvfs</c> and <c>mount</c> share: ro, nosuid, nodev, noexec.</summary>
    private const uint Restrictions = LibC.MS_RDONLY | LibC.MS_NOSUID | LibC.MS_NODEV | LibC.MS_NOEXEC;

    /// <summary>The task controls the content of these mounts, so symbolic links in them are never followed.</summary>
    private readonly List<string> _mountedTargets = [];

    /// <summary>Directories that exist only in this namespace.</summary>
    private readonly HashSet<string> _privateDirectories = new(StringComparer.Ordinal);

    /// <summary>The tmpfs mounts to make read-only, so that writes fail instead of being lost to the host.</summary>
    private readonly List<SafeFileHandle> _readOnlyShadows = [];

    private readonly List<SafeFileHandle> _handles = [];

    /// <exception cref="Win32Exception">a mount failed</exception>
    internal void Apply(ImmutableArray<MountPlan> mounts)
    {
        try
        {
            // Opened first, because a mount may hide the data directory.
            var taskRoot = PathOf(Track(FileCalls.OpenRoot(directory.Path)));
            var sources = mounts.OrderBy(mount => mount.Target.Count(c => c == '/')) // outer mounts before nested ones
                .Select(mount => (Mount: mount, Source: OpenSource(mount))).ToList();
            foreach (var (mount, source) in sources)
                Attach(mount, PathOf(source), taskRoot);
            foreach (var shadow in _readOnlyShadows)
                RemountWithFlags(PathOf(shadow), LibC.MS_RDONLY);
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
    private void Attach(MountPlan mount, string source, string taskRoot)
    {
        var isFile = !Directory.Exists(source);
        var point = OpenMountPoint(mount.Target, isFile, taskRoot);
        var stage = CreateEntry(isFile ? $"{taskRoot}/stage.file" : $"{taskRoot}/stage", isFile);
        Mount(source, stage, LibC.MS_BIND | LibC.MS_REC, $"mount {mount.Source}");
        // A named volume may hold the files of other tasks, other nodes and backups.
        var flags = (mount.ReadOnly ? LibC.MS_RDONLY : 0)
            | (mount.Volume.Length > 0 ? LibC.MS_NOSUID | LibC.MS_NODEV : 0);
        if (flags != 0)
            RemountWithFlags(stage, flags);
        _mountedTargets.Add(RealPath(point));
        Mount(stage, PathOf(point), LibC.MS_MOVE, $"mount {mount.Source} at {mount.Target}");
    }

    /// <summary>Walks the part of the target that exists on the host, and creates the rest for this task.</summary>
    private SafeFileHandle OpenMountPoint(string target, bool isFile, string taskRoot)
    {
        var (names, path, i) = (PathComponents(target), "/", 0);
        for (; i < names.Length && !IsInsideEarlierMount(path) && Directory.Exists(Path.Join(path, names[i])); i++)
            path = RealPath(Track(FileCalls.OpenRoot(Path.Join(path, names[i]))));
        var isMissingOnHost =
            i < names.Length && !IsInsideEarlierMount(path) && !Path.Exists(Path.Join(path, names[i]));
        if (isMissingOnHost && _privateDirectories.Add(path)) // a directory that is already private needs no tmpfs
            ShadowWithTmpfs(path, CreateEntry($"{taskRoot}/stage", isFile: false));
        var handle = Track(FileCalls.OpenRoot(path));
        for (; i < names.Length; i++)
        {
            handle = OpenOrCreate(handle, names[i], isFile && i == names.Length - 1, $"the target {target}");
            _privateDirectories.Add(RealPath(handle));
        }
        return handle;
    }

    private bool IsInsideEarlierMount(string path) =>
        _mountedTargets.Exists(target => MountSources.IsWithin(path, target));

    private void ShadowWithTmpfs(string path, string stage)
    {
        var entries = Directory.EnumerateFileSystemEntries(path).Take(MaxShadowedEntries + 1).ToList();
        if (entries.Count > MaxShadowedEntries)
            throw new IOException($"{path} has more than {MaxShadowedEntries} entries: create the target on the host");
        var stat = FileCalls.Stat(path, followsLink: true)!;
        var options = $"mode={Convert.ToString((int)stat.Mode, 8)},uid={(uint)stat.User},gid={(uint)stat.Group}";
        Check(LibC.mount("none", stage, "tmpfs", LibC.MS_NOSUID | LibC.MS_NODEV, options), "mount a tmpfs");
        // Otherwise, the recursive bind of the entry that contains the staging path would copy this tmpfs too.
        Mount("none", stage, LibC.MS_UNBINDABLE, "prepare a tmpfs");
        foreach (var entry in entries)
            BindEntry(entry, Path.Join(stage, Path.GetFileName(entry)));
        Mount("none", stage, LibC.MS_PRIVATE, "prepare a tmpfs");
        var shadow = Track(FileCalls.OpenRoot(stage));
        Mount(stage, path, LibC.MS_MOVE, $"mount a tmpfs at {path}");
        if (path == "/")
            Check(LibC.chroot(PathOf(shadow)), "change the task's root directory");
        if (path != "/run" && !stat.Mode.HasFlag(UnixFileMode.OtherWrite)) // /run and world-writable ones stay writable
            _readOnlyShadows.Add(shadow);
    }

    private static void BindEntry(string entry, string copy)
    {
        if (new FileInfo(entry).LinkTarget is { } link)
            File.CreateSymbolicLink(copy, link);
        else if (LibC.mount(
                entry, CreateEntry(copy, !Directory.Exists(entry)), null, LibC.MS_BIND | LibC.MS_REC, null) < 0
            && Errno.Last != Errno.ENOENT)
            Check(-1, $"mount {entry}");
    }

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

    private static string CreateEntry(string path, bool isFile)
    {
        if (isFile)
            File.WriteAllBytes(path, []);
        else
            Directory.CreateDirectory(path);
        return path;
    }

    /// <summary>Adds flags to a mount. A remount clears every flag that is not passed again.</summary>
    private static void RemountWithFlags(string path, uint flags)
    {
        Check(LibC.statvfs(path, out var status), "read the flags of a mount");
        var kept = (uint)status.Flags & Restrictions;
        Mount("none", path, LibC.MS_REMOUNT | LibC.MS_BIND | flags | kept, "restrict a mount");
    }

    private SafeFileHandle Track(SafeFileHandle handle)
    {
        _handles.Add(handle);
        return handle;
    }

    private static string[] PathComponents(string path) =>
        [.. path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(name => name != ".")];

    private static string PathOf(SafeFileHandle handle) => $"/proc/self/fd/{handle.DangerousGetHandle()}";

    private static string RealPath(SafeFileHandle handle) => new FileInfo(PathOf(handle)).LinkTarget!;

    private static void Mount(string source, string target, uint flags, string label) =>
        Check(LibC.mount(source, target, null, flags, null), label);

    private static void Check(int result, string label) => TaskNamespaces.Check(result, label);
}
