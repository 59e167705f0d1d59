using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Identifies a version of a file, even one replaced within a clock tick. Follows symbolic links.</summary>
internal readonly record struct FileStamp(ulong Inode, ulong Size, long Seconds, uint Nanoseconds)
{
    /// <summary>The statx mask for the change time, inode and size.</summary>
    private const uint StatxMask = 0x80 | 0x100 | 0x200;

    /// <returns>null when there is no such file</returns>
    internal static FileStamp? Of(string path)
    {
        if (LibC.statx(LibC.AT_FDCWD, path, 0, StatxMask, out var status) != 0)
            return null;
        return new FileStamp(status.Inode, (ulong)status.Size, status.Changed.Seconds, status.Changed.Nanoseconds);
    }
}
