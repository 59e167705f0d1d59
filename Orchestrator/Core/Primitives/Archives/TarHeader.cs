using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>The fields of a GNU tar header, for archives that are streamed without a tar reader or writer.</summary>
internal static class TarHeader
{
    /// <summary>The size of a header. File content is padded to a multiple of it.</summary>
    public const int BlockBytes = 512;

    public const int TypeOffset = 156;
    public const int MagicOffset = 257;

    public static readonly Range Name = ..100;
    public static readonly Range Mode = 100..108;
    public static readonly Range User = 108..116;
    public static readonly Range Group = 116..124;
    public static readonly Range Size = 124..136;

    /// <summary>Marks a big-endian number in place of an octal one.</summary>
    private const byte Binary = 0x80;

    private static readonly Range Checksum = 148..156;

    public static long ReadNumber(ReadOnlySpan<byte> field)
    {
        if (field[0] == Binary)
            return BinaryPrimitives.ReadInt64BigEndian(field[^8..]) & (long.MaxValue >> 1);
        var number = 0L;
        foreach (var digit in field)
            if (digit is >= (byte)'0' and <= (byte)'7')
                number = (number * 8) + digit - '0';
        return number;
    }

    /// <summary>Writes the binary form, because the octal digits of a size end at 8 GiB.</summary>
    public static void WriteNumber(Span<byte> field, long number)
    {
        BinaryPrimitives.WriteInt64BigEndian(field[^8..], number);
        field[0] = Binary;
    }

    public static void WriteChecksum(Span<byte> header)
    {
        header[Checksum].Fill((byte)' ');
        var sum = 0;
        foreach (var value in header)
            sum += value;
        Encoding.ASCII.GetBytes(Convert.ToString(sum, 8).PadLeft(6, '0') + '\0', header[Checksum]);
    }
}
