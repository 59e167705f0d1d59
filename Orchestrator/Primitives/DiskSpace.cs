using System.Runtime.InteropServices;

namespace Orchestrator.Primitives;

/// <summary>The capacity of a file system, without the reserve that only root may use.</summary>
/// <param name="TotalInodes">0 for a file system that allocates inodes dynamically</param>
public readonly partial record struct DiskSpace(long TotalBytes, long FreeBytes, long TotalInodes, long FreeInodes)
{
    /// <returns>null if the path does not exist or its file system reports no size</returns>
    public static DiskSpace? Of(string path)
    {
        // struct statvfs on 64-bit Linux: bsize, frsize, blocks, bfree, bavail, files, ffree, favail, and more.
        Span<long> fields = stackalloc long[32];
        return StatVfs(path, fields) == 0 && fields[2] > 0
            ? new DiskSpace(fields[2] * fields[1], fields[4] * fields[1], fields[5], fields[7])
            : null;
    }

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatVfs(string path, Span<long> result);
}
