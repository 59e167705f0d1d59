using System.Buffers.Binary;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>The layout of one entry in a segment: a 40-byte header, the encrypted payload and an end mark.</summary>
/// <remarks>
/// Little-endian: mark u8 · kind u8 · zero u16 · stored length u32 · term u64 · index u64 · batch offset u64 ·
/// CRC-32C of the stored payload · CRC-32C of the 36 bytes before. The header checksum distinguishes a damaged length
/// from a short file. Both marks are non-zero, so an unwritten first or last sector is detected. The payload is
/// encrypted by <see cref="RecordCipher"/>, with kind, term and index as associated data. Its checksum distinguishes
/// damage from tampering and needs no key.
/// </remarks>
internal static class RecordFormat
{
    public const int HeaderSize = 40;
    public const int Overhead = HeaderSize + 1;
    public const byte Mark = 0xB7;
    public const byte EndMark = 0x7B;

    private const int CheckedSize = 36;
    private const int AssociatedSize = 17;

    public static int Size(in LogEntry entry) => Overhead + RecordCipher.Overhead + entry.Payload.Length;

    /// <param name="target">as long as <see cref="Size"/></param>
    /// <param name="batchOffset">the segment offset at which this record's batch begins</param>
    public static void Write(Span<byte> target, in LogEntry entry, long batchOffset, RecordCipher cipher)
    {
        var stored = target[HeaderSize..^1];
        Span<byte> associated = stackalloc byte[AssociatedSize];
        WriteAssociatedData(associated, entry.Kind, entry.Term, entry.Index);
        cipher.Seal(entry.Payload.Span, stored, associated);
        target[..HeaderSize].Clear();
        target[0] = Mark;
        target[1] = (byte)entry.Kind;
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], stored.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(target[8..], entry.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], entry.Index);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], batchOffset);
        BinaryPrimitives.WriteUInt32LittleEndian(target[32..], Crc32C.Of(stored));
        Crc32C.WriteAfter(target, CheckedSize);
        target[^1] = EndMark;
    }

    public static bool TryReadHeader(ReadOnlySpan<byte> source, out RecordHeader header)
    {
        header = default;
        if (source.Length < HeaderSize || source[0] != Mark || !Crc32C.IsIntact(source, CheckedSize))
            return false;
        header = new RecordHeader(
            Kind: (EntryKind)source[1],
            StoredLength: BinaryPrimitives.ReadInt32LittleEndian(source[4..]),
            Term: BinaryPrimitives.ReadUInt64LittleEndian(source[8..]),
            Index: BinaryPrimitives.ReadUInt64LittleEndian(source[16..]),
            BatchOffset: BinaryPrimitives.ReadInt64LittleEndian(source[24..]),
            StoredCrc: BinaryPrimitives.ReadUInt32LittleEndian(source[32..]));
        return header.StoredLength >= 0;
    }

    /// <param name="record">the whole record, header included</param>
    public static bool BodyIsIntact(ReadOnlySpan<byte> record, in RecordHeader header) =>
        record[^1] == EndMark && Crc32C.Of(record[HeaderSize..^1]) == header.StoredCrc;

    /// <summary>Decrypts the payload; null if it fails authentication for this log position.</summary>
    /// <param name="record">an intact record</param>
    public static byte[]? Payload(ReadOnlySpan<byte> record, in RecordHeader header, RecordCipher cipher)
    {
        Span<byte> associated = stackalloc byte[AssociatedSize];
        WriteAssociatedData(associated, header.Kind, header.Term, header.Index);
        return cipher.Open(record[HeaderSize..^1], associated);
    }

    private static void WriteAssociatedData(Span<byte> associated, EntryKind kind, ulong term, ulong index)
    {
        associated[0] = (byte)kind;
        BinaryPrimitives.WriteUInt64LittleEndian(associated[1..], term);
        BinaryPrimitives.WriteUInt64LittleEndian(associated[9..], index);
    }
}

/// <param name="BatchOffset">everything before this segment offset was flushed before the record was written</param>
internal readonly record struct RecordHeader(
    EntryKind Kind, int StoredLength, ulong Term, ulong Index, long BatchOffset, uint StoredCrc)
{
    public long RecordSize => (long)RecordFormat.Overhead + StoredLength;
}
