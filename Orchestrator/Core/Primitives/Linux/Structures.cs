using System.Runtime.InteropServices;

namespace Orchestrator.Core.Primitives.Linux;

/// <summary><c>struct statx</c>, which has the same layout on all architectures.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
public readonly struct Statx
{
    [FieldOffset(0)] public readonly uint Mask;
    [FieldOffset(16)] public readonly uint Links;
    [FieldOffset(20)] public readonly uint User;
    [FieldOffset(24)] public readonly uint Group;
    [FieldOffset(28)] public readonly ushort Mode;
    [FieldOffset(32)] public readonly ulong Inode;
    [FieldOffset(40)] public readonly long Size;
    [FieldOffset(48)] public readonly long Blocks;
    [FieldOffset(64)] public readonly StatxTime Accessed;
    [FieldOffset(80)] public readonly StatxTime Created;
    [FieldOffset(96)] public readonly StatxTime Changed;
    [FieldOffset(112)] public readonly StatxTime Modified;
    [FieldOffset(128)] public readonly uint DeviceMajor;
    [FieldOffset(132)] public readonly uint DeviceMinor;

    /// <summary>Both numbers of the device that holds the file. Not a <c>dev_t</c>.</summary>
    [FieldOffset(136)] public readonly ulong FileSystem;
}

[StructLayout(LayoutKind.Explicit, Size = 16)]
public readonly struct StatxTime
{
    [FieldOffset(0)] public readonly long Seconds;
    [FieldOffset(8)] public readonly uint Nanoseconds;
}

/// <summary><c>struct statvfs</c> on 64-bit systems, with space to spare.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
public readonly struct StatVfs
{
    [FieldOffset(8)] public readonly long BlockBytes;
    [FieldOffset(16)] public readonly long Blocks;
    [FieldOffset(32)] public readonly long AvailableBlocks;
    [FieldOffset(40)] public readonly long Inodes;
    [FieldOffset(56)] public readonly long AvailableInodes;
    [FieldOffset(72)] public readonly ulong Flags;
}

[StructLayout(LayoutKind.Sequential)]
public struct PollFd
{
    public int Fd;
    public short Events;
    public short Returned;
}
