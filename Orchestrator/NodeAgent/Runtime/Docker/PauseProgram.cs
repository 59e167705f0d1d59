using System.Runtime.InteropServices;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// A static Linux program that holds the namespaces of a pod. It ignores SIGCHLD, so that the kernel reaps orphans, and
/// waits for SIGTERM or SIGINT. It then exits as soon as it is alone in its PID namespace, because its exit would kill
/// the other processes there.
/// </summary>
internal static class PauseProgram
{
    private const ulong Address = 0x400000;
    private const ushort HeaderBytes = 64;
    private const ushort SegmentBytes = 56;
    private const ushort Segments = 2;

    /// <summary>Assembled from <c>pause-amd64.s</c>.</summary>
    private static ReadOnlySpan<byte> X64 =>
    [
        0x6a, 0x00, 0x6a, 0x00, 0x6a, 0x00, 0x6a, 0x01, 0x6a, 0x11, 0x5f, 0x48, 0x89, 0xe6, 0x31, 0xd2,
        0x6a, 0x08, 0x41, 0x5a, 0x6a, 0x0d, 0x58, 0x0f, 0x05, 0x68, 0x02, 0x40, 0x00, 0x00, 0x31, 0xff,
        0x48, 0x89, 0xe6, 0x6a, 0x0e, 0x58, 0x0f, 0x05, 0x48, 0x89, 0xe7, 0x31, 0xf6, 0xb8, 0x80, 0x00,
        0x00, 0x00, 0x0f, 0x05, 0x85, 0xc0, 0x78, 0xf0, 0x68, 0x00, 0xe1, 0xf5, 0x05, 0x6a, 0x00, 0x6a,
        0xff, 0x5f, 0x31, 0xf6, 0x6a, 0x3e, 0x58, 0x0f, 0x05, 0x85, 0xc0, 0x78, 0x0a, 0x48, 0x89, 0xe7,
        0x6a, 0x23, 0x58, 0x0f, 0x05, 0xeb, 0xe8, 0x31, 0xff, 0x6a, 0x3c, 0x58, 0x0f, 0x05,
    ];

    /// <summary>Assembled from <c>pause-arm64.s</c>.</summary>
    private static ReadOnlySpan<uint> Arm64 =>
    [
        0xd2800029, 0xa9bf7fff, 0xa9bf7fe9, 0xd2800220, 0x910003e1, 0xd2800002, 0xd2800103, 0xd28010c8,
        0xd4000001, 0xd2880049, 0xf90003e9, 0xd2800000, 0xd28010e8, 0xd4000001, 0x910003e0, 0xd2800001,
        0xd2801128, 0xd4000001, 0xb7ffff80, 0xd2a0c009, 0xa90027ff, 0x92800000, 0xd2801028, 0xd4000001,
        0xb7f800a0, 0x910003e0, 0xd2800ca8, 0xd4000001, 0x17fffff9, 0xd2800000, 0xd2800ba8, 0xd4000001,
    ];

    /// <returns>an ELF executable; null for an unsupported architecture</returns>
    public static byte[]? For(Architecture architecture) => architecture switch
    {
        Architecture.X64 => Link(machine: 62, X64),
        Architecture.Arm64 => Link(machine: 183, MemoryMarshal.AsBytes(Arm64)),
        _ => null,
    };

    private static byte[] Link(ushort machine, ReadOnlySpan<byte> code)
    {
        const ulong CodeOffset = HeaderBytes + (Segments * SegmentBytes);
        using var file = new MemoryStream();
        using var writer = new BinaryWriter(file);
        writer.Write("\u007fELF\u0002\u0001\u0001\0\0\0\0\0\0\0\0\0"u8); // 64 bits, little-endian
        writer.Write((ushort)2); // ET_EXEC
        writer.Write(machine);
        writer.Write(1u); // version
        writer.Write(Address + CodeOffset); // entry point
        writer.Write((ulong)HeaderBytes); // offset of the program headers
        writer.Write(0ul); // offset of the section headers
        writer.Write(0u); // flags
        writer.Write(HeaderBytes);
        writer.Write(SegmentBytes);
        writer.Write(Segments);
        writer.Write(new byte[6]); // no sections
        WriteSegment(writer, type: 1, flags: 5, Address, CodeOffset + (ulong)code.Length); // PT_LOAD, r-x
        WriteSegment(writer, type: 0x6474e551, flags: 6, address: 0, size: 0); // PT_GNU_STACK, rw-
        writer.Write(code);
        return file.ToArray();
    }

    private static void WriteSegment(BinaryWriter writer, uint type, uint flags, ulong address, ulong size)
    {
        const ulong LargestPage = 0x10000;
        writer.Write(type);
        writer.Write(flags);
        foreach (var field in (ReadOnlySpan<ulong>)[0, address, address, size, size, LargestPage])
            writer.Write(field);
    }
}
