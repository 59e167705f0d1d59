using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>Rewrites the owners in a streamed GNU tar archive. A tar writer would buffer each of its files.</summary>
/// <param name="ownerOf">returns the owner for an entry's name; null leaves the entry unchanged</param>
public sealed class OwnerFilter(Func<string, (uint User, uint Group)?> ownerOf)
{
    private const int Block = 512;
    private const int MaxNameBytes = 4096;
    private const int TypeOffset = 156;
    private const byte LongName = (byte)'L';

    /// <summary>Marks a big-endian number in place of an octal one.</summary>
    private const byte Binary = 0x80;

    private static readonly Range Name = ..100;
    private static readonly Range User = 108..116;
    private static readonly Range Group = 116..124;
    private static readonly Range Size = 124..136;
    private static readonly Range Checksum = 148..156;

    private readonly List<byte> _longName = [];
    private byte[] _incomplete = [];
    private long _contentBlocks;
    private bool _isInLongName;

    /// <returns>the blocks that this data completes</returns>
    public ReadOnlyMemory<byte> Transform(ReadOnlySpan<byte> data)
    {
        byte[] all = [.. _incomplete, .. data];
        var length = all.Length - (all.Length % Block);
        _incomplete = all[length..];
        for (var offset = 0; offset < length; offset += Block)
        {
            var block = all.AsSpan(offset, Block);
            if (_contentBlocks == 0)
            {
                RewriteHeader(block);
                continue;
            }
            _contentBlocks--;
            if (_isInLongName && _longName.Count < MaxNameBytes)
                _longName.AddRange(block);
        }
        return all.AsMemory(0, length);
    }

    private void RewriteHeader(Span<byte> header)
    {
        _contentBlocks = (ReadNumber(header[Size]) + Block - 1) / Block;
        _isInLongName = header[TypeOffset] == LongName;
        // Only these are files, links and directories. The others describe the next entry, or end the archive.
        if (header[TypeOffset] is < (byte)'0' or > (byte)'5')
            return;
        var name = Encoding.UTF8.GetString(_longName.Count > 0 ? [.. _longName] : header[Name]).Split('\0')[0];
        _longName.Clear();
        if (ownerOf(name) is not { } owner)
            return;
        WriteNumber(header[User], owner.User);
        WriteNumber(header[Group], owner.Group);
        header[Checksum].Fill((byte)' ');
        var sum = 0;
        foreach (var value in header)
            sum += value;
        Encoding.ASCII.GetBytes(Convert.ToString(sum, 8).PadLeft(6, '0') + '\0', header[Checksum]);
    }

    private static long ReadNumber(ReadOnlySpan<byte> field)
    {
        if (field[0] == Binary)
            return BinaryPrimitives.ReadInt64BigEndian(field[^8..]) & (long.MaxValue >> 1);
        var number = 0L;
        foreach (var digit in field)
            if (digit is >= (byte)'0' and <= (byte)'7')
                number = (number * 8) + digit - '0';
        return number;
    }

    private static void WriteNumber(Span<byte> field, uint number)
    {
        BinaryPrimitives.WriteUInt64BigEndian(field, number);
        field[0] = Binary;
    }
}
