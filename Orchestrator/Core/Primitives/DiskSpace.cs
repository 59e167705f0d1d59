using System.Runtime.Versioning;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Primitives;

/// <summary>The capacity of a file system, without the reserve that only root may use.</summary>
/// <param name="TotalInodes">0 for a file system that allocates inodes dynamically</param>
[SupportedOSPlatform("linux")]
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes, long TotalInodes, long FreeInodes)
{
    /// <returns>null if the path does not exist or its file system reports no size</returns>
    public static DiskSpace? Of(string path) => LibC.statvfs(path, out var disk) == 0 && disk.Blocks > 0
        ? new(disk.Blocks * disk.BlockBytes, disk.AvailableBlocks * disk.BlockBytes, disk.Inodes, disk.AvailableInodes)
        : null;

    /// <summary>EROFS or EIO: the file system accepts no writes, however much space is free.</summary>
    public static bool IsReadOnlyError(Exception? error) => error is IOException { HResult: 30 or 5 };
}
