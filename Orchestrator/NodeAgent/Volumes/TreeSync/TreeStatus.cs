using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

internal readonly record struct TreeTime(long Seconds, uint Nanos);

/// <summary>The attributes that show whether a file has changed. The default value matches no file.</summary>
internal readonly record struct TreeStamp(ulong Inode, long Size, TreeTime Modified, TreeTime Changed);

internal readonly record struct TreeStatus
{
    public const uint OwnerAccess = 0x1c0; // rwx------
    public const uint TypeMask = 0xf000;
    public const uint Directory = 0x4000;
    public const uint RegularFile = 0x8000;
    public const uint SymbolicLink = 0xa000;

    public uint Mode { get; init; }

    public uint User { get; init; }

    public uint Group { get; init; }

    public uint Links { get; init; }

    public long AllocatedBytes { get; init; }

    public TreeTime Accessed { get; init; }

    public TreeStamp Stamp { get; init; }

    /// <summary>The device of the file system that contains the file.</summary>
    public ulong FileSystem { get; init; }

    /// <summary>For a device file, its device number as <c>dev_t</c>.</summary>
    public ulong Device { get; init; }

    public uint Type => Mode & TypeMask;

    public (ulong FileSystem, ulong Inode) Identity => (FileSystem, Stamp.Inode);

    public static TreeStatus FromStatx(in Statx status)
    {
        var (major, minor) = ((ulong)status.DeviceMajor, (ulong)status.DeviceMinor);
        return new()
        {
            Links = status.Links,
            User = status.User,
            Group = status.Group,
            Mode = status.Mode,
            AllocatedBytes = status.Blocks * 512,
            Accessed = TimeOf(status.Accessed),
            Stamp = new(status.Inode, status.Size, TimeOf(status.Modified), TimeOf(status.Changed)),
            Device = ((major & 0xfff) << 8) | ((major & ~0xfffUL) << 32) | (minor & 0xff) | ((minor & ~0xffUL) << 12),
            FileSystem = status.FileSystem,
        };
    }

    private static TreeTime TimeOf(StatxTime time) => new(time.Seconds, time.Nanoseconds);
}
