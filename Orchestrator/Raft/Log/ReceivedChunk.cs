using System.Buffers.Binary;

namespace Orchestrator.Raft.Log;

/// <summary>A snapshot chunk in the receive file: a 36-byte header followed by the encrypted bytes.</summary>
/// <remarks>
/// Little-endian: term u64 · snapshot size i64 · offset i64 · stored length u32 · CRC-32C of the stored bytes ·
/// CRC-32C of the 32 bytes before. The first 24 bytes are the encryption's associated data.
/// </remarks>
/// <param name="Term">the term of the snapshot's position</param>
/// <param name="Total">bytes of the whole snapshot</param>
internal readonly record struct ReceivedChunk(ulong Term, long Total, long Offset)
{
    public const int HeaderSize = 36;

    private const int AssociatedSize = 24;
    private const int CheckedSize = 32;

    public static int Size(int length) => HeaderSize + RecordCipher.Overhead + length;

    /// <param name="target">as long as <see cref="Size"/></param>
    public void Write(Span<byte> target, ReadOnlySpan<byte> bytes, RecordCipher cipher)
    {
        var stored = target[HeaderSize..];
        BinaryPrimitives.WriteUInt64LittleEndian(target, Term);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], Total);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Offset);
        cipher.Seal(bytes, stored, target[..AssociatedSize]);
        BinaryPrimitives.WriteInt32LittleEndian(target[AssociatedSize..], stored.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(target[28..], Crc32C.Of(stored));
        Crc32C.WriteAfter(target, CheckedSize);
    }

    /// <summary>Reads the next chunk; false if no intact one follows.</summary>
    /// <param name="at">advanced past the chunk</param>
    public static bool TryRead(FileWindow window, ref long at, RecordCipher cipher, out ReceivedBytes received)
    {
        received = default;
        var header = window.Peek(at, HeaderSize);
        if (header.Length < HeaderSize || !Crc32C.IsIntact(header, CheckedSize))
            return false;
        var length = BinaryPrimitives.ReadInt32LittleEndian(header[AssociatedSize..]);
        if (length < 0 || length > window.Length - at - HeaderSize)
            return false;
        var record = window.Peek(at, HeaderSize + length);
        if (cipher.Open(record[HeaderSize..], record[..AssociatedSize]) is not { } bytes)
            return false;
        received = new ReceivedBytes(new ReceivedChunk(
            BinaryPrimitives.ReadUInt64LittleEndian(record),
            BinaryPrimitives.ReadInt64LittleEndian(record[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[16..])), bytes);
        at += record.Length;
        return true;
    }
}

internal readonly record struct ReceivedBytes(ReceivedChunk Chunk, byte[] Bytes);
