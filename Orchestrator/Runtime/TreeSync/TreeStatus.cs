using System.Runtime.InteropServices;

namespace Orchestrator.Runtime.TreeSync;

internal readonly record struct TreeTime(long Seconds, uint Nanos);

/// <summary>Identifies one version of a file. The default value matches no file.</summary>
internal readonly record struct TreeStamp(ulong Inode, long Size, TreeTime Modified, TreeTime Changed);

/// <summary>The result of <c>statx</c>.</summary>
internal readonly record struct TreeStatus
{
    public const int StatxBytes = 256;
    public const uint OwnerAccess = 0x1c0;
    public const uint TypeMask = 0xf000;
    public const uint Directory = 0x4000;
    public const uint RegularFile = 0x8000;
    public const uint SymbolicLink = 0xa000;

    /// <summary>Type and permissions.</summary>
    public uint Mode { get; init; }

    public uint User { get; init; }

    public uint Group { get; init; }

    public uint Links { get; init; }

    public long AllocatedBytes { get; init; }

    public TreeTime Accessed { get; init; }

    public TreeStamp Stamp { get; init; }

    /// <summary>The device that holds the file.</summary>
    public ulong FileSystem { get; init; }

    /// <summary>The device that the file stands for, as <c>dev_t</c>.</summary>
    public ulong Device { get; init; }

    public uint Type => Mode & TypeMask;

    public (ulong FileSystem, ulong Inode) Identity => (FileSystem, Stamp.Inode);

    public static TreeStatus FromStatx(ReadOnlySpan<byte> raw)
    {
        var (major, minor) = ((ulong)At<uint>(raw, 128), (ulong)At<uint>(raw, 132));
        return new()
        {
            Links = At<uint>(raw, 16),
            User = At<uint>(raw, 20),
            Group = At<uint>(raw, 24),
            Mode = At<ushort>(raw, 28),
            AllocatedBytes = At<long>(raw, 48) * 512,
            Accessed = TimeAt(raw, 64),
            Stamp = new(At<ulong>(raw, 32), At<long>(raw, 40), TimeAt(raw, 112), TimeAt(raw, 96)),
            Device = ((major & 0xfff) << 8) | ((major & ~0xfffUL) << 32) | (minor & 0xff) | ((minor & ~0xffUL) << 12),
            FileSystem = At<ulong>(raw, 136),
        };
    }

    private static TreeTime TimeAt(ReadOnlySpan<byte> raw, int at) => new(At<long>(raw, at), At<uint>(raw, at + 8));

    private static T At<T>(ReadOnlySpan<byte> raw, int at) where T : struct => MemoryMarshal.Read<T>(raw[at..]);
}
