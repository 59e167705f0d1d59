using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Calls that set up namespaces and mounts. A failed one throws "cannot ACTION: reason".</summary>
internal static class SystemCalls
{
    /// <summary>The flags that <c>statvfs</c> and <c>mount</c> share: ro, nosuid, nodev, noexec.</summary>
    private const uint Restrictions = LibC.MS_RDONLY | LibC.MS_NOSUID | LibC.MS_NODEV | LibC.MS_NOEXEC;

    internal static void Check(int result, string action)
    {
        if (result >= 0)
            return;
        var error = Errno.Last;
        throw new Win32Exception(error, $"cannot {action}: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    internal static void Mount(string source, string target, uint flags, string action) =>
        Check(LibC.mount(source, target, null, flags, null), action);

    /// <summary>Adds flags to a mount. A remount clears every flag that is not passed again.</summary>
    internal static void RemountWithFlags(string path, uint flags)
    {
        Check(LibC.statvfs(path, out var status), "read the flags of a mount");
        var kept = (uint)status.Flags & Restrictions;
        Mount("none", path, LibC.MS_REMOUNT | LibC.MS_BIND | flags | kept, "restrict a mount");
    }

    internal static string CreateMountPoint(string path, bool isFile)
    {
        if (isFile)
            File.WriteAllBytes(path, []);
        else
            Directory.CreateDirectory(path);
        return path;
    }

    internal static string PathOf(SafeFileHandle handle) => $"/proc/self/fd/{handle.DangerousGetHandle()}";
}
