using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>
/// Tells two contents of one name apart, also when one took the other's place within a tick of the clock. Of the file
/// that links lead to.
/// </summary>
internal readonly record struct FileStamp(ulong Inode, ulong Size, long Seconds, uint Nanoseconds)
{
    /// <summary>Change time, inode and size.</summary>
    private const uint Wanted = 0x80 | 0x100 | 0x200;

    /// <returns>null when there is no such file</returns>
    internal static FileStamp? Of(string path)
    {
        if (LibC.statx(LibC.AT_FDCWD, path, 0, Wanted, out var status) != 0)
            return null;
        return new FileStamp(status.Inode, (ulong)status.Size, status.Changed.Seconds, status.Changed.Nanoseconds);
    }
}
