using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Core.Primitives.Linux;

#pragma warning disable IDE1006 // The names are those of the manual pages.

/// <summary>libc calls that also work on macOS. None may be variadic: arm64 macOS has another ABI for those.</summary>
public static partial class Posix
{
    public const short POLLIN = 1, POLLOUT = 4;

    [LibraryImport("libc", SetLastError = true)]
    public static partial int poll(Span<PollFd> fds, nuint count, int milliseconds);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint read(int fd, Span<byte> buffer, nint count);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint write(int fd, ReadOnlySpan<byte> buffer, nint count);

    /// <summary>Called directly, because .NET's own flush ignores fsync errors.</summary>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int fsync(SafeFileHandle file);

    [LibraryImport("libc")]
    public static partial int isatty(int fd);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int tcgetattr(int fd, Span<byte> settings);

    [LibraryImport("libc")]
    public static partial int tcsetattr(int fd, int when, ReadOnlySpan<byte> settings);

    [LibraryImport("libc")]
    public static partial void cfmakeraw(Span<byte> settings);
}
