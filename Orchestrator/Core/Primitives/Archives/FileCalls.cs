using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Core.Primitives.Archives;

public sealed record FileStat(PathKind Kind, UnixFileMode Mode, int User, int Group, DateTimeOffset Modified)
{
    /// <summary>Device and inode; null where .NET does not report them.</summary>
    public (ulong Device, ulong Inode)? Inode { get; init; }

    /// <summary>Null unless the file has several hard links.</summary>
    public (ulong Device, ulong Inode)? SharedInode { get; init; }

    /// <summary>The last change of content or inode. Unlike <see cref="Modified"/>, no tool can set it.</summary>
    public DateTimeOffset Changed { get; init; } = Modified;
}

/// <summary>File system calls relative to an open directory, which .NET lacks. They follow no symbolic link.</summary>
[SupportedOSPlatform("linux")]
public static class FileCalls
{
    private const int CreateNew = LibC.O_WRONLY | LibC.O_CREAT | LibC.O_EXCL;

    /// <returns>null when there is no such file</returns>
    public static FileStat? Stat(string path, bool followsLink)
    {
        var flags = followsLink ? 0 : LibC.AT_SYMLINK_NOFOLLOW;
        if (LibC.statx(LibC.AT_FDCWD, path, flags, LibC.STATX_BASIC_STATS, out var status) < 0)
            return Errno.Last is Errno.ENOENT or Errno.ENOTDIR ? null : throw Failure("read", path);
        var kind = (status.Mode >> 12) switch
        {
            4 => PathKind.Directory,
            8 => PathKind.File,
            10 => PathKind.Link,
            _ => PathKind.Special,
        };
        var seconds = Math.Clamp(status.Modified.Seconds, 0, uint.MaxValue);
        return new(
            kind, (UnixFileMode)(status.Mode & 0xfff), (int)status.User, (int)status.Group,
            DateTimeOffset.FromUnixTimeSeconds(seconds))
        {
            Inode = (status.FileSystem, status.Inode),
            SharedInode = kind == PathKind.File && status.Links > 1 ? (status.FileSystem, status.Inode) : null,
            Changed = DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(status.Changed.Seconds, 0, uint.MaxValue))
                .AddTicks(status.Changed.Nanoseconds / TimeSpan.NanosecondsPerTick),
        };
    }

    /// <inheritdoc cref="Stat(string, bool)"/>
    public static FileStat? Stat(SafeFileHandle parent, string name) =>
        Stat($"/proc/self/fd/{DescriptorOf(parent)}/{name}", followsLink: false);

    /// <summary>Follows links, because a user has named this directory. Needs no permission to list it.</summary>
    public static SafeFileHandle OpenRoot(string path) =>
        Open(LibC.AT_FDCWD, path, LibC.O_PATH | LibC.O_DIRECTORY, 0) ?? throw (
            Errno.Last is Errno.ENOENT or Errno.ENOTDIR
                ? CopyPlan.MissingDirectory(path)
                : Failure("open", path));

    /// <returns>null on failure, as for the other methods that open a file</returns>
    public static SafeFileHandle? OpenDirectory(SafeFileHandle parent, string name) =>
        Open(DescriptorOf(parent), name, LibC.O_DIRECTORY | LibC.O_NOFOLLOW, 0);

    /// <summary>Does not wait if the file has been replaced by a named pipe.</summary>
    public static SafeFileHandle? OpenFile(string path, bool followsLink) =>
        Open(LibC.AT_FDCWD, path, LibC.O_NONBLOCK | (followsLink ? 0 : LibC.O_NOFOLLOW), 0);

    /// <summary>Opens a regular file with <c>O_PATH</c>. A device at that path is refused, never opened.</summary>
    public static SafeFileHandle? OpenFilePath(SafeFileHandle parent, string name)
    {
        var handle = Open(DescriptorOf(parent), name, LibC.O_PATH | LibC.O_NOFOLLOW, 0);
        if (handle is null || Stat($"/proc/self/fd/{DescriptorOf(handle)}", followsLink: true)?.Kind == PathKind.File)
            return handle;
        handle.Dispose();
        return null;
    }

    public static SafeFileHandle? CreateFile(SafeFileHandle parent, string name) =>
        Open(DescriptorOf(parent), name, CreateNew, (uint)DurableFile.OwnerOnly);

    public static bool CreateDirectory(SafeFileHandle parent, string name, UnixFileMode mode) =>
        LibC.mkdirat(DescriptorOf(parent), LibC.CString(name), (uint)mode) == 0;

    public static bool CreateSymbolicLink(SafeFileHandle parent, string name, string target) =>
        LibC.symlinkat(LibC.CString(target), DescriptorOf(parent), LibC.CString(name)) == 0;

    public static bool CreateHardLink(SafeFileHandle parent, string name, SafeFileHandle source, string original) =>
        LibC.linkat(DescriptorOf(source), LibC.CString(original), DescriptorOf(parent), LibC.CString(name), 0) == 0;

    public static bool Rename(SafeFileHandle parent, string from, string to) =>
        LibC.renameat(DescriptorOf(parent), from, DescriptorOf(parent), to) == 0;

    public static bool Delete(SafeFileHandle parent, string name) =>
        LibC.unlinkat(DescriptorOf(parent), LibC.CString(name), 0) == 0;

    public static bool ChangeOwner(SafeFileHandle parent, string name, int user, int group) =>
        LibC.fchownat(DescriptorOf(parent), name, (uint)user, (uint)group, LibC.AT_SYMLINK_NOFOLLOW) == 0;

    /// <summary>Describes the failure of the last call on this thread.</summary>
    public static TaskAccessException Failure(string action, string path) =>
        new(TaskFailure.Failed, $"cannot {action} {path}: {Errno.Message}");

    private static int DescriptorOf(SafeFileHandle handle) => (int)handle.DangerousGetHandle();

    private static SafeFileHandle? Open(int parent, string name, int flags, uint mode)
    {
        var descriptor = LibC.openat(parent, LibC.CString(name), flags | LibC.O_CLOEXEC, mode);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    }
}
