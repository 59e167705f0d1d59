using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Primitives.Archives;

namespace Orchestrator.Runtime.Processes;

/// <summary>
/// Mounts a task's directories in the calling thread's own mount namespace. A missing target is never created on the
/// host: its nearest existing ancestor is shadowed by a tmpfs, into which the ancestor's entries are bound.
/// </summary>
internal sealed partial class TaskMounts(TaskDirectory directory)
{
    private const int MaxShadowedEntries = 10_000;
    private const uint ReadOnly = 1;
    private const uint Move = 0x2000;
    private const uint Unbindable = 0x20000;
    private const uint Private = 0x40000;

    /// <summary>The flags that <c>statvfs</c> and <c>mount</c> share: ro, nosuid, nodev, noexec.</summary>
    private const uint Restrictions = ReadOnly | Native.NoSetUser | Native.NoDevices | Native.NoPrograms;

    /// <summary>Their content is the task's, so no link in them is followed.</summary>
    private readonly List<string> _targets = [];

    /// <summary>Directories that exist only in this namespace.</summary>
    private readonly HashSet<string> _private = new(StringComparer.Ordinal);

    /// <summary>Shadows that become read-only, so that a write which the host would never see fails.</summary>
    private readonly List<SafeFileHandle> _sealed = [];

    private readonly List<SafeFileHandle> _handles = [];

    /// <exception cref="Win32Exception">a mount failed</exception>
    internal void Apply(ImmutableArray<MountPlan> mounts)
    {
        try
        {
            // Opened first, because a mount may hide the data directory.
            var home = PathOf(Keep(FileCalls.OpenRoot(directory.Path)));
            var sources = mounts.OrderBy(mount => mount.Target.Count(c => c == '/'))
                .Select(mount => (Mount: mount, Source: OpenSource(mount))).ToList();
            foreach (var (mount, source) in sources)
                Attach(mount, PathOf(source), home);
            foreach (var shadow in _sealed)
                Restrict(PathOf(shadow), ReadOnly);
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
        var handle = Keep(FileCalls.OpenRoot(mount.Source));
        var names = Names(mount.Subpath);
        for (var i = 0; i < names.Length; i++)
        {
            var path = $"{PathOf(handle)}/{names[i]}";
            var isFile = i == names.Length - 1 && FileCalls.Stat(path, followsLink: false)?.Kind == PathKind.File;
            handle = OpenOrCreate(handle, names[i], isFile, $"the subpath {mount.Subpath}");
        }
        return handle;
    }

    /// <summary>The mount is completed at a private path, because the task can rename what is in its volumes.</summary>
    private void Attach(MountPlan mount, string source, string home)
    {
        var isFile = !Directory.Exists(source);
        var point = OpenMountPoint(mount.Target, isFile, home);
        var stage = CreateEntry(isFile ? $"{home}/stage.file" : $"{home}/stage", isFile);
        Mount(source, stage, Native.Bind | Native.Recursive, $"mount {mount.Source}");
        // A named volume may hold the files of other tasks, other nodes and backups.
        var flags = (mount.ReadOnly ? ReadOnly : 0)
            | (mount.Volume.Length > 0 ? Native.NoSetUser | Native.NoDevices : 0);
        if (flags != 0)
            Restrict(stage, flags);
        _targets.Add(RealPath(point));
        Mount(stage, PathOf(point), Move, $"mount {mount.Source} at {mount.Target}");
    }

    private SafeFileHandle OpenMountPoint(string target, bool isFile, string home)
    {
        var (names, path, i) = (Names(target), "/", 0);
        for (; i < names.Length && !IsInTarget(path) && Directory.Exists(Path.Join(path, names[i])); i++)
            path = RealPath(Keep(FileCalls.OpenRoot(Path.Join(path, names[i]))));
        if (i < names.Length && !IsInTarget(path) && !Path.Exists(Path.Join(path, names[i])) && _private.Add(path))
            Shadow(path, CreateEntry($"{home}/stage", isFile: false));
        var handle = Keep(FileCalls.OpenRoot(path));
        for (; i < names.Length; i++)
        {
            handle = OpenOrCreate(handle, names[i], isFile && i == names.Length - 1, $"the target {target}");
            _private.Add(RealPath(handle));
        }
        return handle;
    }

    private bool IsInTarget(string path) => _targets.Exists(target => MountPlan.IsWithin(path, target));

    private void Shadow(string path, string stage)
    {
        var entries = Directory.EnumerateFileSystemEntries(path).Take(MaxShadowedEntries + 1).ToList();
        if (entries.Count > MaxShadowedEntries)
            throw new IOException($"{path} has more than {MaxShadowedEntries} entries: create the target on the host");
        var facts = FileCalls.Stat(path, followsLink: true)!;
        var options = $"mode={Convert.ToString((int)facts.Mode, 8)},uid={(uint)facts.User},gid={(uint)facts.Group}";
        Check(Native.Mount("none", stage, "tmpfs", Native.NoSetUser | Native.NoDevices, options), "mount a tmpfs");
        // Else the entry that contains the stage would bring a copy of the stage along.
        Mount("none", stage, Unbindable, "prepare a tmpfs");
        foreach (var entry in entries)
            BindEntry(entry, Path.Join(stage, Path.GetFileName(entry)));
        Mount("none", stage, Private, "prepare a tmpfs");
        var shadow = Keep(FileCalls.OpenRoot(stage));
        Mount(stage, path, Move, $"mount a tmpfs at {path}");
        if (path == "/")
            Check(ChangeRoot(PathOf(shadow)), "change the task's root directory");
        if (path != "/run" && !facts.Mode.HasFlag(UnixFileMode.OtherWrite))
            _sealed.Add(shadow);
    }

    private static void BindEntry(string entry, string copy)
    {
        if (new FileInfo(entry).LinkTarget is { } link)
            File.CreateSymbolicLink(copy, link);
        else if (Native.Mount(
                entry, CreateEntry(copy, !Directory.Exists(entry)), null, Native.Bind | Native.Recursive, null) < 0
            && Marshal.GetLastPInvokeError() != FileCalls.NoSuchFile)
            Check(-1, $"mount {entry}");
    }

    /// <summary>Follows no link. A new directory gets the owner and mode of its parent.</summary>
    private SafeFileHandle OpenOrCreate(SafeFileHandle parent, string name, bool isFile, string what)
    {
        var path = $"{PathOf(parent)}/{name}";
        var facts = FileCalls.Stat(PathOf(parent), followsLink: true)!;
        var isNew = !isFile && FileCalls.CreateDirectory(parent, name, facts.Mode);
        if (isFile)
            FileCalls.CreateFile(parent, name)?.Dispose(); // a file that is open for writing prevents a remount
        var handle = isFile ? FileCalls.OpenFilePath(parent, name) : FileCalls.OpenDirectory(parent, name);
        if (handle is null)
            throw new IOException(FileCalls.Stat(path, followsLink: false)?.Kind switch
            {
                null => $"{what} does not exist and cannot be created",
                PathKind.Link => $"{name} in {what} is a symbolic link",
                _ => $"{name} in {what} is not a {(isFile ? "file" : "directory")}",
            });
        Keep(handle);
        if (isNew)
        {
            Check(ChangeOwner(handle, facts.User, facts.Group), $"change the owner of {what}");
            File.SetUnixFileMode(handle, facts.Mode);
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

    /// <summary>A remount clears the flags that it does not repeat.</summary>
    private static void Restrict(string path, uint flags)
    {
        const int FlagsIndex = 9; // of struct statvfs on 64-bit systems
        var status = new ulong[32];
        Check(StatFileSystem(path, status), "read the flags of a mount");
        var kept = (uint)status[FlagsIndex] & Restrictions;
        Mount("none", path, Native.Remount | Native.Bind | flags | kept, "restrict a mount");
    }

    private SafeFileHandle Keep(SafeFileHandle handle)
    {
        _handles.Add(handle);
        return handle;
    }

    private static string[] Names(string path) =>
        [.. path.Split('/', StringSplitOptions.RemoveEmptyEntries).Where(name => name != ".")];

    private static string PathOf(SafeFileHandle handle) => $"/proc/self/fd/{handle.DangerousGetHandle()}";

    private static string RealPath(SafeFileHandle handle) => new FileInfo(PathOf(handle)).LinkTarget!;

    private static void Mount(string source, string target, uint flags, string what) =>
        Check(Native.Mount(source, target, null, flags, null), what);

    private static void Check(int result, string what) => TaskSpace.Check(result, what);

    [LibraryImport("libc", EntryPoint = "chroot", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeRoot(string path);

    [LibraryImport("libc", EntryPoint = "fchown", SetLastError = true)]
    private static partial int ChangeOwner(SafeFileHandle file, int user, int group);

    [LibraryImport("libc", EntryPoint = "statvfs", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatFileSystem(string path, [Out] ulong[] status);
}
