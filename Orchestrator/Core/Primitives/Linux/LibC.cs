using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Core.Primitives.Linux;

#pragma warning disable IDE1006 // The names are those of the manual pages.

/// <summary>
/// The C library on amd64 and arm64; this part has the calls on descriptors. Only an import with <c>SetLastError</c>
/// changes <see cref="Errno.Last"/>. Both architectures pass variadic integers and pointers like fixed ones.
/// </summary>
[SupportedOSPlatform("linux")]
public static partial class LibC
{
    public const int LOCK_EX = 2, LOCK_NB = 4, LOCK_UN = 8;
    public const int F_GETFD = 1, FD_CLOEXEC = 1;
    public const int F_SETFL = 4, F_SETSIG = 10, F_SETLEASE = 1024, F_RDLCK = 0, F_WRLCK = 1, F_UNLCK = 2;
    public const uint RENAME_NOREPLACE = 1, RENAME_EXCHANGE = 2;
    public const int AF_INET = 2, AF_INET6 = 10, SOCK_STREAM = 1, SOCK_DGRAM = 2, MSG_DONTWAIT = 0x40;
    public const int SOL_SOCKET = 1, SO_REUSEPORT = 15, SO_PEERCRED = 17, SO_BINDTODEVICE = 25;
    public const nuint SIOCSIFFLAGS = 0x8914, NS_GET_USERNS = 0xb701;

    /// <summary>Preserves the error of the preceding call.</summary>
    [LibraryImport("libc")]
    public static partial int close(int fd);

    [LibraryImport("libc")]
    public static partial int dup2(int from, int to);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fcntl(int fd, int command, nint argument);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int renameat2(int source, string from, int parent, string to, uint flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int ioctl(int fd, nuint request, Span<byte> argument);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int pipe2(Span<int> ends, int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint read(SafeFileHandle file, Span<byte> buffer, nint count);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint pwrite(SafeFileHandle file, ReadOnlySpan<byte> buffer, nint count, long offset);

    [LibraryImport("libc", SetLastError = true)]
    public static partial long lseek(int fd, long offset, int whence);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int ftruncate(SafeFileHandle file, long length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fallocate(int fd, int mode, long offset, long length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int flock(SafeFileHandle file, int operation);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fdatasync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int syncfs(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int sync_file_range(int fd, long offset, long length, uint flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int bind(SafeSocketHandle socket, ReadOnlySpan<byte> address, int length);

    [LibraryImport("libc")]
    public static partial nint send(SafeSocketHandle socket, nint data, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint recv(SafeSocketHandle socket, Span<byte> buffer, nint length, int flags);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial uint if_nametoindex(string name);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int posix_openpt(int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int unlockpt(int master);

    /// <returns>0, or a positive error number</returns>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int ptsname_r(int master, Span<byte> name, nuint length);
}
