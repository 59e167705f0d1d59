using System.Buffers.Binary;

namespace Orchestrator.Raft.Log;

/// <summary>A Raft log segment's header: its first index and encryption key ID. Flushed before any record.</summary>
/// <remarks>Format 1 (never appended to) has 32 bytes: file header, first index (u64), CRC-32C, end mark.</remarks>
internal static class SegmentHeader
{
    public const int FirstFormatSize = 32;

    private const int CheckedSize = 24;

    /// <summary>Null if the header is damaged or belongs to another segment. Key id 0 means format 1.</summary>
    public static EncryptedHeader? Read(FileWindow window, ulong firstIndex)
    {
        var bytes = window.Peek(0, EncryptedHeader.Size);
        var header = FileHeader.ReadVersion(bytes, FileHeader.Segment, window.Path) == FileHeader.FirstVersion
            ? ReadFirstFormat(bytes)
            : EncryptedHeader.Read(bytes, FileHeader.Segment, window.Path);
        return header?.Number == firstIndex ? header : null;
    }

    /// <summary>Whether a crash interrupted the header write. Such a segment never had a record.</summary>
    public static bool IsTorn(FileWindow window)
    {
        var bytes = window.Peek(0, EncryptedHeader.Size);
        if (FileHeader.ReadVersion(bytes, FileHeader.Segment, window.Path) == FileHeader.FirstVersion)
            return bytes.Length < FirstFormatSize;
        // The file's length may reach the disk before its bytes do. A complete header never ends with a zero.
        return window.Length < EncryptedHeader.Size || (window.Length == EncryptedHeader.Size && bytes[^1] == 0);
    }

    private static EncryptedHeader? ReadFirstFormat(ReadOnlySpan<byte> bytes)
    {
        if (!EncryptedHeader.IsIntact(bytes, CheckedSize))
            return null;
        var first = BinaryPrimitives.ReadUInt64LittleEndian(bytes[FileHeader.Size..]);
        return new EncryptedHeader(first, KeyId: 0, bytes[..FirstFormatSize].ToArray());
    }
}
