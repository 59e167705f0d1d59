using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Runtime.TreeSync;

/// <summary>
/// The system calls of a tree sync. Names are Latin-1 strings with one character per byte, so any name survives, and
/// ordinal order is byte order. Files are reached through <c>O_PATH</c> handles, which follow no link and open no
/// device; <c>/proc/self/fd</c> stands in where a call takes only a path.
/// </summary>
internal static partial class TreeCalls
{
    private const int NoSuchFile = 2;
    private const int NoMoreData = 6;
    private const int NoAttribute = 61;
    private const int NotSupported = 95;
    private const int CurrentDirectory = -100;
    private const int RemoveDirectory = 0x200;
    private const int EmptyPath = 0x1000;
    private const int WriteOnly = 0x1;
    private const int NoAccessTime = 0x40000;
    private const int CloseOnExec = 0x80000;
    private const int PathOnly = 0x200000;
    private const uint BasicStatus = 0x7ff;
    private const int SeekData = 3;
    private const int SeekHole = 4;
    private const int PunchAndKeepSize = 3;
    private const uint WriteAndWait = 7;

    /// <summary>Of <c>d_name</c> in <c>struct dirent</c> on 64-bit Linux.</summary>
    private const int NameOffset = 19;

    private static int NoFollow =>
        RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm ? 0x8000 : 0x20000;

    public static SafeFileHandle OpenRoot(string path) =>
        Handle(OpenAt(CurrentDirectory, Encoding.UTF8.GetBytes($"{path}/.\0"), PathOnly | CloseOnExec), "open");

    /// <returns>null if there is no such file</returns>
    public static SafeFileHandle? Find(SafeFileHandle parent, string name) =>
        OpenAt(Number(parent), Bytes(name), PathOnly | NoFollow | CloseOnExec) is var found
        && found < 0 && Error == NoSuchFile ? null : Handle(found, "open");

    /// <summary>Only for regular files and directories.</summary>
    public static SafeFileHandle OpenForReading(SafeFileHandle file) => Handle(
        OpenAt(CurrentDirectory, PathOf(file), NoAccessTime | CloseOnExec) is var found and >= 0
            ? found
            : OpenAt(CurrentDirectory, PathOf(file), CloseOnExec), // O_NOATIME is for the owner and root
        "open");

    public static SafeFileHandle OpenForWriting(SafeFileHandle file) =>
        Handle(OpenAt(CurrentDirectory, PathOf(file), WriteOnly | CloseOnExec), "open");

    public static TreeStatus StatusOf(SafeFileHandle file)
    {
        Span<byte> raw = stackalloc byte[TreeStatus.StatxBytes];
        Check(Statx(Number(file), [0], EmptyPath, BasicStatus, raw), "read the status");
        return TreeStatus.FromStatx(raw);
    }

    /// <returns>sorted; empty if the directory was deleted</returns>
    public static unsafe List<string> List(SafeFileHandle directory)
    {
        var names = new List<string>();
        var stream = OpenDirectory(PathOf(directory));
        if (stream == 0)
            return Error == NoSuchFile ? names : throw Failure("list the directory");
        try
        {
            while (ReadDirectory(stream) is var entry and not 0)
                if (Encoding.Latin1.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(
                    (byte*)entry + NameOffset)) is var name and not ("." or ".."))
                    names.Add(name);
            if (Error is not (0 or NoSuchFile))
                throw Failure("list the directory");
        }
        finally
        {
            _ = CloseDirectory(stream);
        }
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <summary>The next range with data at or after the offset; null if only a hole follows.</summary>
    public static (long Start, long End)? NextExtent(SafeFileHandle file, long offset)
    {
        var start = Seek(Number(file), offset, SeekData);
        var end = start < 0 ? -1 : Seek(Number(file), start, SeekHole);
        return end >= 0 ? (start, end) : Error == NoMoreData ? null : throw Failure("find the data");
    }

    /// <summary>
    /// Whether the first write to a clean page through a memory mapping updates the ctime: on ext4, XFS, Btrfs and
    /// F2FS. Others, such as tmpfs and ZFS, update it late or never.
    /// </summary>
    public static bool TracksMappedWrites(SafeFileHandle file)
    {
        Span<long> fields = stackalloc long[32];
        Check(FileSystemStatus(PathOf(file), fields), "identify the file system");
        return (uint)fields[0] is 0xef53 or 0x58465342 or 0x9123683e or 0xf2f52010;
    }

    /// <summary>Makes all pages clean, which write-protects their mappings.</summary>
    public static void WriteBack(SafeFileHandle file) =>
        Check(SyncFileRange(Number(file), 0, 0, WriteAndWait), "write back");

    /// <param name="readable">opened before the first write, because only later write errors are reported</param>
    public static void FlushFileSystem(SafeFileHandle readable) =>
        Check(SyncFileSystem(Number(readable)), "flush the file system");

    /// <returns>false if the file system has no holes</returns>
    public static bool PunchHole(SafeFileHandle file, long offset, int length) =>
        Allocate(Number(file), PunchAndKeepSize, offset, length) == 0
        || (Error == NotSupported ? false : throw Failure("punch a hole"));

    public static void CreateDirectory(SafeFileHandle parent, string name) =>
        Check(MakeDirectoryAt(Number(parent), Bytes(name), TreeStatus.OwnerAccess), "create the directory");

    /// <summary>Creates an empty regular file, a FIFO, a socket or a device.</summary>
    public static void CreateNode(SafeFileHandle parent, string name, uint type, ulong device) =>
        Check(MakeNodeAt(Number(parent), Bytes(name), type | TreeStatus.OwnerAccess, device), "create the file");

    public static void CreateSymbolicLink(SafeFileHandle parent, string name, string target) =>
        Check(SymbolicLinkAt(Bytes(target), Number(parent), Bytes(name)), "create the symbolic link");

    public static void CreateHardLink(SafeFileHandle parent, string name, SafeFileHandle source, string original) =>
        Check(LinkAt(Number(source), Bytes(original), Number(parent), Bytes(name), 0), "create the hard link");

    public static string ReadLink(SafeFileHandle link, Span<byte> buffer) =>
        Encoding.Latin1.GetString(buffer[..Check(ReadLinkAt(Number(link), [0], buffer, buffer.Length), "read")]);

    public static void Unlink(SafeFileHandle parent, string name, bool isDirectory) =>
        Check(UnlinkAt(Number(parent), Bytes(name), isDirectory ? RemoveDirectory : 0), "delete");

    public static void SetOwner(SafeFileHandle file, uint user, uint group) =>
        Check(ChangeOwnerAt(Number(file), [0], user, group, EmptyPath), "set the owner");

    public static void SetMode(SafeFileHandle file, uint mode) =>
        Check(ChangeMode(PathOf(file), mode & 0xfff), "set the mode");

    public static void SetTimes(SafeFileHandle file, TreeTime accessed, TreeTime modified) => Check(
        SetTimesAt(
            CurrentDirectory, PathOf(file), [accessed.Seconds, accessed.Nanos, modified.Seconds, modified.Nanos], 0),
        "set the times");

    public static string[] ListAttributes(SafeFileHandle file, Span<byte> buffer) =>
        ListXattr(PathOf(file), buffer, buffer.Length) is var length && length < 0 && Error == NotSupported
            ? []
            : Encoding.Latin1.GetString(buffer[..Check(length, "list the extended attributes")])
                .Split('\0', StringSplitOptions.RemoveEmptyEntries);

    /// <returns>null if the attribute was removed meanwhile</returns>
    public static byte[]? GetAttribute(SafeFileHandle file, string name, Span<byte> buffer) =>
        GetXattr(PathOf(file), Bytes(name), buffer, buffer.Length) is var length && length < 0 && Error == NoAttribute
            ? null
            : buffer[..Check(length, "read an extended attribute")].ToArray();

    public static void SetAttribute(SafeFileHandle file, string name, byte[] value) =>
        Check(SetXattr(PathOf(file), Bytes(name), value, value.Length, 0), "set an extended attribute");

    public static void RemoveAttribute(SafeFileHandle file, string name) =>
        Check(RemoveXattr(PathOf(file), Bytes(name)), "remove an extended attribute");

    private static int Error => Marshal.GetLastPInvokeError();

    private static IOException Failure(string action) =>
        new($"cannot {action}: {Marshal.GetLastPInvokeErrorMessage()}");

    private static int Check(nint result, string action) => result >= 0 ? (int)result : throw Failure(action);

    private static SafeFileHandle Handle(int descriptor, string action) =>
        new(Check(descriptor, action), ownsHandle: true);

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();

    private static byte[] Bytes(string name) => Encoding.Latin1.GetBytes(name + '\0');

    private static byte[] PathOf(SafeFileHandle handle) => Bytes($"/proc/self/fd/{Number(handle)}");

    [LibraryImport("libc", EntryPoint = "openat", SetLastError = true)]
    private static partial int OpenAt(int parent, ReadOnlySpan<byte> name, int flags);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true)]
    private static partial int Statx(int parent, ReadOnlySpan<byte> name, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "statfs", SetLastError = true)]
    private static partial int FileSystemStatus(ReadOnlySpan<byte> path, Span<long> fields);

    [LibraryImport("libc", EntryPoint = "opendir", SetLastError = true)]
    private static partial nint OpenDirectory(ReadOnlySpan<byte> path);

    [LibraryImport("libc", EntryPoint = "readdir", SetLastError = true)]
    private static partial nint ReadDirectory(nint stream);

    [LibraryImport("libc", EntryPoint = "closedir", SetLastError = true)]
    private static partial int CloseDirectory(nint stream);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long Seek(int file, long offset, int whence);

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    private static partial int SyncFileRange(int file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int SyncFileSystem(int file);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int Allocate(int file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "mkdirat", SetLastError = true)]
    private static partial int MakeDirectoryAt(int parent, ReadOnlySpan<byte> name, uint mode);

    [LibraryImport("libc", EntryPoint = "mknodat", SetLastError = true)]
    private static partial int MakeNodeAt(int parent, ReadOnlySpan<byte> name, uint mode, ulong device);

    [LibraryImport("libc", EntryPoint = "symlinkat", SetLastError = true)]
    private static partial int SymbolicLinkAt(ReadOnlySpan<byte> target, int parent, ReadOnlySpan<byte> name);

    [LibraryImport("libc", EntryPoint = "linkat", SetLastError = true)]
    private static partial int LinkAt(
        int source, ReadOnlySpan<byte> original, int parent, ReadOnlySpan<byte> name, int flags);

    [LibraryImport("libc", EntryPoint = "readlinkat", SetLastError = true)]
    private static partial nint ReadLinkAt(int parent, ReadOnlySpan<byte> name, Span<byte> target, nint size);

    [LibraryImport("libc", EntryPoint = "unlinkat", SetLastError = true)]
    private static partial int UnlinkAt(int parent, ReadOnlySpan<byte> name, int flags);

    [LibraryImport("libc", EntryPoint = "fchownat", SetLastError = true)]
    private static partial int ChangeOwnerAt(int parent, ReadOnlySpan<byte> name, uint user, uint group, int flags);

    [LibraryImport("libc", EntryPoint = "chmod", SetLastError = true)]
    private static partial int ChangeMode(ReadOnlySpan<byte> path, uint mode);

    [LibraryImport("libc", EntryPoint = "utimensat", SetLastError = true)]
    private static partial int SetTimesAt(int parent, ReadOnlySpan<byte> path, ReadOnlySpan<long> times, int flags);

    [LibraryImport("libc", EntryPoint = "listxattr", SetLastError = true)]
    private static partial nint ListXattr(ReadOnlySpan<byte> path, Span<byte> names, nint size);

    [LibraryImport("libc", EntryPoint = "getxattr", SetLastError = true)]
    private static partial nint GetXattr(ReadOnlySpan<byte> path, ReadOnlySpan<byte> name, Span<byte> value, nint size);

    [LibraryImport("libc", EntryPoint = "setxattr", SetLastError = true)]
    private static partial int SetXattr(
        ReadOnlySpan<byte> path, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, nint size, int flags);

    [LibraryImport("libc", EntryPoint = "removexattr", SetLastError = true)]
    private static partial int RemoveXattr(ReadOnlySpan<byte> path, ReadOnlySpan<byte> name);
}
