using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Primitives.Tunnels;

namespace Orchestrator.Primitives.Archives;

/// <summary>What <c>statx</c> reports of a file.</summary>
internal sealed record FileFacts(PathKind Kind, UnixFileMode Mode, int User, int Group, DateTimeOffset Modified)
{
    /// <summary>Device and inode; null unless the file has several hard links.</summary>
    public (ulong Device, ulong Inode)? SharedInode { get; init; }
}

/// <summary>File system calls relative to an open directory, which .NET lacks. They follow no symbolic link.</summary>
internal static partial class FileCalls
{
    public const int NoSuchFile = 2;
    public const int AlreadyExists = 17;

    private const int NotDirectory = 20;
    private const int CurrentDirectory = -100;
    private const int LinkItself = 0x100;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int PathOnly = 0x200000;

    /// <summary><c>O_WRONLY | O_CREAT | O_EXCL</c>.</summary>
    private const int CreateNew = 0x1 | 0x40 | 0x80;

    private const uint BasicFacts = 0x7ff;
    private const int StatxBytes = 256;

    private static bool IsArm => RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm;

    private static int OnlyDirectory => IsArm ? 0x4000 : 0x10000;

    private static int NoFollow => IsArm ? 0x8000 : 0x20000;

    /// <returns>null when there is no such file</returns>
    public static FileFacts? Stat(string path, bool followsLink)
    {
        var raw = new byte[StatxBytes];
        if (Statx(CurrentDirectory, path, followsLink ? 0 : LinkItself, BasicFacts, raw) < 0)
            return Marshal.GetLastPInvokeError() is NoSuchFile or NotDirectory ? null : throw Failure("read", path);
        var mode = BitConverter.ToUInt16(raw, 28);
        var kind = (mode >> 12) switch
        {
            4 => PathKind.Directory,
            8 => PathKind.File,
            10 => PathKind.Link,
            _ => PathKind.Special,
        };
        var seconds = Math.Clamp(BitConverter.ToInt64(raw, 112), 0, uint.MaxValue);
        return new(
            kind, (UnixFileMode)(mode & 0xfff), BitConverter.ToInt32(raw, 20), BitConverter.ToInt32(raw, 24),
            DateTimeOffset.FromUnixTimeSeconds(seconds))
        {
            SharedInode = kind == PathKind.File && BitConverter.ToUInt32(raw, 16) > 1
                ? (BitConverter.ToUInt64(raw, 136), BitConverter.ToUInt64(raw, 32))
                : null,
        };
    }

    /// <summary>Follows links, because a user has named this directory. Needs no permission to list it.</summary>
    public static SafeFileHandle OpenRoot(string path) =>
        Open(CurrentDirectory, path, PathOnly | OnlyDirectory, 0) ?? throw (
            Marshal.GetLastPInvokeError() is NoSuchFile or NotDirectory
                ? CopyPlan.MissingDirectory(path)
                : Failure("open", path));

    /// <returns>null on failure, as for the other methods that open a file</returns>
    public static SafeFileHandle? OpenDirectory(SafeFileHandle parent, string name) =>
        Open(Number(parent), name, OnlyDirectory | NoFollow, 0);

    /// <summary>Does not wait if the file has been replaced by a named pipe.</summary>
    public static SafeFileHandle? OpenFile(string path, bool followsLink) =>
        Open(CurrentDirectory, path, NonBlocking | (followsLink ? 0 : NoFollow), 0);

    /// <summary>A handle that only names a regular file. A device in its place is refused without being opened.
    /// </summary>
    public static SafeFileHandle? OpenFilePath(SafeFileHandle parent, string name)
    {
        var handle = Open(Number(parent), name, PathOnly | NoFollow, 0);
        if (handle is null || Stat($"/proc/self/fd/{Number(handle)}", followsLink: true)?.Kind == PathKind.File)
            return handle;
        handle.Dispose();
        return null;
    }

    public static SafeFileHandle? CreateFile(SafeFileHandle parent, string name) =>
        Open(Number(parent), name, CreateNew, (uint)(UnixFileMode.UserRead | UnixFileMode.UserWrite));

    public static bool CreateDirectory(SafeFileHandle parent, string name, UnixFileMode mode) =>
        MakeDirectoryAt(Number(parent), name, (uint)mode) == 0;

    public static bool CreateSymbolicLink(SafeFileHandle parent, string name, string target) =>
        SymbolicLinkAt(target, Number(parent), name) == 0;

    public static bool CreateHardLink(SafeFileHandle parent, string name, SafeFileHandle source, string original) =>
        LinkAt(Number(source), original, Number(parent), name, 0) == 0;

    public static bool Rename(SafeFileHandle parent, string from, string to) =>
        RenameAt(Number(parent), from, Number(parent), to) == 0;

    public static bool Delete(SafeFileHandle parent, string name) => UnlinkAt(Number(parent), name, 0) == 0;

    public static bool ChangeOwner(SafeFileHandle parent, string name, int user, int group) =>
        ChangeOwnerAt(Number(parent), name, user, group, LinkItself) == 0;

    /// <summary>Describes the failure of the last call on this thread.</summary>
    public static TaskAccessException Failure(string action, string path) =>
        new(TaskFailure.Failed, $"cannot {action} {path}: {Marshal.GetLastPInvokeErrorMessage()}");

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();

    private static SafeFileHandle? Open(int parent, string name, int flags, uint mode) =>
        OpenAt(parent, name, flags | CloseOnExec, mode) is var descriptor and >= 0
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : null;

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int parent, string path, int flags, uint mask, [Out] byte[] facts);

    [LibraryImport("libc", EntryPoint = "openat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenAt(int parent, string name, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "mkdirat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MakeDirectoryAt(int parent, string name, uint mode);

    [LibraryImport("libc", EntryPoint = "symlinkat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SymbolicLinkAt(string target, int parent, string name);

    [LibraryImport("libc", EntryPoint = "linkat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int LinkAt(int source, string original, int parent, string name, int flags);

    [LibraryImport("libc", EntryPoint = "renameat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameAt(int source, string from, int parent, string to);

    [LibraryImport("libc", EntryPoint = "unlinkat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int UnlinkAt(int parent, string name, int flags);

    [LibraryImport("libc", EntryPoint = "fchownat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwnerAt(int parent, string name, int user, int group, int flags);
}
