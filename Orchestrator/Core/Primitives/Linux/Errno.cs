using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives.Linux;

public static class Errno
{
    public const int ENOENT = 2, ESRCH = 3, EINTR = 4, ENXIO = 6, EEXIST = 17, ENOTDIR = 20, ENOSPC = 28;
    public const int ENODATA = 61, EOPNOTSUPP = 95, EADDRINUSE = 98, EDQUOT = 122;

    public static int EAGAIN => OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>The error of this thread's last call. Read it immediately: framework calls overwrite it.</summary>
    public static int Last => Marshal.GetLastPInvokeError();

    public static string Message => Marshal.GetLastPInvokeErrorMessage();
}
