using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>
/// A Linux file lease. While it is held, no other process has the file open for writing: such an open call blocks until
/// the lease ends. A file system without leases gives no such guarantee.
/// </summary>
internal sealed class FileLease(SafeFileHandle handle) : IDisposable
{
    /// <summary>SIGURG, which is ignored. The default signal for a blocked open, SIGIO, kills the daemon.</summary>
    private const int BreakSignal = 23;

    public SafeFileHandle Handle { get; } = handle;

    /// <param name="isExclusive">also excludes readers, and opens the file for writing</param>
    /// <returns>null if the file is in use</returns>
    public static FileLease? TryTake(VolumeEntry file, bool isExclusive)
    {
        var access = isExclusive ? LibC.O_RDWR : LibC.O_RDONLY;
        var handle = LibC.open(file.HandlePath, access | LibC.O_NONBLOCK | LibC.O_CLOEXEC);
        var descriptor = (int)handle.DangerousGetHandle();
        if (descriptor >= 0)
        {
            // Only the open call must not wait. On a non-blocking handle, RandomAccess ignores its offset.
            _ = LibC.fcntl(descriptor, LibC.F_SETFL, 0);
            _ = LibC.fcntl(descriptor, LibC.F_SETSIG, BreakSignal);
            if (LibC.fcntl(descriptor, LibC.F_SETLEASE, isExclusive ? LibC.F_WRLCK : LibC.F_RDLCK) == 0
                || Errno.Last != Errno.EAGAIN)
                return new FileLease(handle);
        }
        handle.Dispose();
        return null;
    }

    public void Dispose()
    {
        _ = LibC.fcntl((int)Handle.DangerousGetHandle(), LibC.F_SETLEASE, LibC.F_UNLCK);
        Handle.Dispose();
    }
}
