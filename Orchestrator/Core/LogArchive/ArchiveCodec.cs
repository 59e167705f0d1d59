using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Serialization;
using SerializerFoundation;

namespace Orchestrator.Core.LogArchive;

/// <summary>Compresses with Brotli, and decodes the blocks of a <see cref="BlockBuilder"/>. Pure.</summary>
public static class ArchiveCodec
{
    /// <summary>Of 11. Higher levels need several times the CPU for slightly smaller logs.</summary>
    private const int Quality = 2;

    private const int WindowBits = 17;

    public static byte[] Compress(ReadOnlySpan<byte> raw)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(BrotliEncoder.GetMaxCompressedLength(raw.Length));
        var fits = BrotliEncoder.TryCompress(raw, buffer, out var length, Quality, WindowBits);
        Invariant.Require(fits, "the buffer has the largest compressed size");
        var compressed = buffer[..length];
        ArrayPool<byte>.Shared.Return(buffer);
        return compressed;
    }

    /// <summary>The length of the serialized value in four bytes, and then the compressed value.</summary>
    public static byte[] Pack<T>(T value)
    {
        var raw = RecordSerializer.Serialize(value);
        byte[] packed = [0, 0, 0, 0, .. Compress(raw)];
        BinaryPrimitives.WriteInt32LittleEndian(packed, raw.Length);
        return packed;
    }

    /// <param name="packed">from this host's own disk, and authenticated</param>
    public static T Unpack<T>(ReadOnlySpan<byte> packed) => RecordSerializer.Deserialize<T>(
        Decompress(packed[sizeof(int)..], BinaryPrimitives.ReadInt32LittleEndian(packed)));

    /// <param name="required">if the block lacks these bytes, its records are not decoded, and none is returned</param>
    /// <exception cref="InvalidDataException">the block is malformed</exception>
    public static List<ArchiveRecord> Decode(ArchiveBlock block, ReadOnlySpan<byte> required = default)
    {
        var raw = Decompress(block.Data.Span, block.RawBytes);
        List<ArchiveRecord> records = [];
        if (raw.AsSpan().IndexOf(required) < 0 && !TerminalCodes.MayOccurIn(raw)) // a code may split the text
            return records;
        var reader = new ReadOnlySpanReadBuffer(raw);
        try
        {
            for (long number = 0, ticks = 0; reader.BytesRemaining > 0;)
            {
                var kind = (RecordKind)reader.ReadByte();
                number += reader.ReadInt64();
                ticks += reader.ReadInt64();
                var length = reader.ReadBinHeader();
                var record = new ArchiveRecord(
                    number, new(ticks, TimeSpan.Zero), kind, raw.AsMemory((int)reader.BytesConsumed, length));
                reader.Advance(length);
                if (number < block.First || number >= block.End || record.From < block.From || record.Time > block.To)
                    throw new InvalidDataException("a record lies outside of its block");
                records.Add(record);
            }
            return records;
        }
        catch (Exception e) when (e is MessagePackSerializationException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException("a block has a malformed record", e);
        }
    }

    /// <returns>null if the node has sent something else</returns>
    public static T? TryRead<T>(ArchiveRecord record) where T : class
    {
        try
        {
            return RecordSerializer.Deserialize<T>(record.Content);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static byte[] Decompress(ReadOnlySpan<byte> compressed, int length)
    {
        var raw = GC.AllocateUninitializedArray<byte>(length);
        return BrotliDecoder.TryDecompress(compressed, raw, out var written) && written == length
            ? raw
            : throw new InvalidDataException("a block cannot be decompressed");
    }
}
