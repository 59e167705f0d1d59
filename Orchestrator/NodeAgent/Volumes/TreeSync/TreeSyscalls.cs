using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>
/// The system calls for syncing a directory tree. Names are Latin-1 strings with one character per byte, so every name
/// is preserved, and ordinal order is byte order. Files are accessed through <c>O_PATH</c> handles, which follow no
/// symlink and open no device. <c>/proc/self/fd</c> is used where a call takes only a path.
/// </summary>
internal static class TreeSyscalls
{
    private const int SeekData = 3;
    private const int SeekHole = 4;
    private const int PunchAndKeepSize = 3; // FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE
    private const uint WriteWithoutWaiting = 2; // SYNC_FILE_RANGE_WRITE
    private const uint WriteAndWait = 7; // SYNC_FILE_RANGE_WAIT_BEFORE | _WRITE | _WAIT_AFTER

    public static SafeFileHandle OpenRoot(string path) =>
        Handle(LibC.openat(LibC.AT_FDCWD, LibC.CString($"{path}/."), LibC.O_PATH | LibC.O_CLOEXEC), "open");

    /// <returns>null if there is no such file</returns>
    public static SafeFileHandle? Find(SafeFileHandle parent, string name)
    {
        var descriptor = LibC.openat(Fd(parent), Bytes(name), LibC.O_PATH | LibC.O_NOFOLLOW | LibC.O_CLOEXEC);
        return descriptor < 0 && Errno.Last == Errno.ENOENT ? null : Handle(descriptor, "open");
    }

    /// <summary>Only for regular files and directories.</summary>
    public static SafeFileHandle OpenForReading(SafeFileHandle file)
    {
        var descriptor = Reopen(file, LibC.O_NOATIME); // O_NOATIME is permitted only for the file's owner and root
        return Handle(descriptor >= 0 ? descriptor : Reopen(file, LibC.O_RDONLY), "open");
    }

    public static SafeFileHandle OpenForWriting(SafeFileHandle file) => Handle(Reopen(file, LibC.O_WRONLY), "open");

    public static TreeStatus StatusOf(SafeFileHandle file)
    {
        Check(LibC.statx(Fd(file), "", LibC.AT_EMPTY_PATH, LibC.STATX_BASIC_STATS, out var status),
            "read the status");
        return TreeStatus.FromStatx(status);
    }

    /// <returns>sorted; empty if the directory was deleted</returns>
    public static List<string> List(SafeFileHandle directory)
    {
        var names = new List<string>();
        var stream = LibC.opendir(PathOf(directory));
        if (stream == 0)
            return Errno.Last == Errno.ENOENT ? names : throw Failure("list the directory");
        try
        {
            for (var entry = LibC.readdir(stream); entry != 0; entry = LibC.readdir(stream))
                names.Add(Encoding.Latin1.GetString(LibC.NameOf(entry)));
            if (Errno.Last is not (0 or Errno.ENOENT))
                throw Failure("list the directory");
        }
        finally
        {
            _ = LibC.closedir(stream);
        }
        names.RemoveAll(name => name is "." or "..");
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <summary>The next range with data at or after the offset; null if only a hole follows.</summary>
    public static (long Start, long End)? NextExtent(SafeFileHandle file, long offset)
    {
        var start = LibC.lseek(Fd(file), offset, SeekData);
        var end = start < 0 ? -1 : LibC.lseek(Fd(file), start, SeekHole);
        if (end >= 0)
            return (start, end);
        return Errno.Last == Errno.ENXIO ? null : throw Failure("find the data");
    }

    /// <summary>
    /// Whether the first write to a clean page through a memory mapping updates the ctime: on ext4, XFS, Btrfs and
    /// F2FS. Others, such as tmpfs and ZFS, update it late or never.
    /// </summary>
    public static bool TracksMappedWrites(SafeFileHandle file)
    {
        Span<long> fields = stackalloc long[32];
        Check(LibC.statfs(PathOf(file), fields), "identify the file system");
        return (uint)fields[0] is 0xef53 or 0x58465342 or 0x9123683e or 0xf2f52010; // f_type, in the order listed above
    }

    /// <summary>Flushes dirty pages. That write-protects their mappings, so the kernel sees the next write.</summary>
    public static void WriteBack(SafeFileHandle file) =>
        Check(LibC.sync_file_range(Fd(file), 0, 0, WriteAndWait), "write back");

    /// <summary>Only a hint: <see cref="FlushFileSystem"/> waits for the data, and reports errors.</summary>
    public static void BeginWriteBack(SafeFileHandle file) =>
        _ = LibC.sync_file_range(Fd(file), 0, 0, WriteWithoutWaiting);

    /// <param name="readable">opened before the first write, because only later write errors are reported</param>
    public static void FlushFileSystem(SafeFileHandle readable) =>
        Check(LibC.syncfs(readable), "flush the file system");

    /// <returns>false if the file system does not support holes</returns>
    public static bool PunchHole(SafeFileHandle file, long offset, int length) =>
        LibC.fallocate(Fd(file), PunchAndKeepSize, offset, length) == 0
        || (Errno.Last == Errno.EOPNOTSUPP ? false : throw Failure("punch a hole"));

    public static void CreateDirectory(SafeFileHandle parent, string name) =>
        Check(LibC.mkdirat(Fd(parent), Bytes(name), TreeStatus.OwnerAccess), "create the directory");

    /// <returns>a new regular file, open for writing; null if the name exists, even as a dangling link</returns>
    public static SafeFileHandle? TryCreateFile(SafeFileHandle parent, string name)
    {
        const int Flags = LibC.O_WRONLY | LibC.O_CREAT | LibC.O_EXCL | LibC.O_CLOEXEC;
        var descriptor = LibC.openat(Fd(parent), Bytes(name), Flags, TreeStatus.OwnerAccess);
        return descriptor < 0 && Errno.Last == Errno.EEXIST ? null : Handle(descriptor, "create the file");
    }

    public static void CreateNode(SafeFileHandle parent, string name, uint type, ulong device) =>
        Check(LibC.mknodat(Fd(parent), Bytes(name), type | TreeStatus.OwnerAccess, device), "create the file");

    public static void CreateSymbolicLink(SafeFileHandle parent, string name, string target) =>
        Check(LibC.symlinkat(Bytes(target), Fd(parent), Bytes(name)), "create the symbolic link");

    public static void CreateHardLink(SafeFileHandle parent, string name, SafeFileHandle source, string original) =>
        Check(LibC.linkat(Fd(source), Bytes(original), Fd(parent), Bytes(name), 0), "create the hard link");

    public static string ReadLink(SafeFileHandle link, Span<byte> buffer) =>
        Encoding.Latin1.GetString(buffer[..Check(LibC.readlinkat(Fd(link), "", buffer, buffer.Length), "read")]);

    public static void Unlink(SafeFileHandle parent, string name, bool isDirectory) =>
        Check(LibC.unlinkat(Fd(parent), Bytes(name), isDirectory ? LibC.AT_REMOVEDIR : 0), "delete");

    public static void SetOwner(SafeFileHandle file, uint user, uint group) =>
        Check(LibC.fchownat(Fd(file), "", user, group, LibC.AT_EMPTY_PATH), "set the owner");

    public static void SetMode(SafeFileHandle file, uint mode) =>
        Check(LibC.chmod(PathOf(file), mode & 0xfff), "set the mode");

    public static void SetTimes(SafeFileHandle file, TreeTime accessed, TreeTime modified) => Check(
        LibC.utimensat(
            LibC.AT_FDCWD, PathOf(file), [accessed.Seconds, accessed.Nanos, modified.Seconds, modified.Nanos], 0),
        "set the times");

    public static string[] ListAttributes(SafeFileHandle file, Span<byte> buffer)
    {
        // Query the size first: most files have no attributes, and the kernel allocates as much as the given buffer.
        var length = LibC.listxattr(PathOf(file), buffer, 0);
        if (length == 0 || (length < 0 && Errno.Last == Errno.EOPNOTSUPP))
            return [];
        length = LibC.listxattr(PathOf(file), buffer, buffer.Length);
        return Encoding.Latin1.GetString(buffer[..Check(length, "list the extended attributes")])
            .Split('\0', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <returns>null if the attribute was removed meanwhile</returns>
    public static byte[]? GetAttribute(SafeFileHandle file, string name, Span<byte> buffer)
    {
        var length = LibC.getxattr(PathOf(file), Bytes(name), buffer, buffer.Length);
        if (length < 0 && Errno.Last == Errno.ENODATA)
            return null;
        return buffer[..Check(length, "read an extended attribute")].ToArray();
    }

    public static void SetAttribute(SafeFileHandle file, string name, byte[] value) =>
        Check(LibC.setxattr(PathOf(file), Bytes(name), value, value.Length, 0), "set an extended attribute");

    public static void RemoveAttribute(SafeFileHandle file, string name) =>
        Check(LibC.removexattr(PathOf(file), Bytes(name)), "remove an extended attribute");

    private static IOException Failure(string action) => new($"cannot {action}: {Errno.Message}");

    private static int Check(nint result, string action) => result >= 0 ? (int)result : throw Failure(action);

    private static SafeFileHandle Handle(int descriptor, string action) =>
        new(Check(descriptor, action), ownsHandle: true);

    private static int Reopen(SafeFileHandle file, int flags) =>
        LibC.openat(LibC.AT_FDCWD, Bytes(PathOf(file)), flags | LibC.O_CLOEXEC);

    private static int Fd(SafeFileHandle handle) => (int)handle.DangerousGetHandle();

    private static byte[] Bytes(string name) => Encoding.Latin1.GetBytes(name + '\0');

    private static string PathOf(SafeFileHandle handle) => $"/proc/self/fd/{Fd(handle)}";
}
