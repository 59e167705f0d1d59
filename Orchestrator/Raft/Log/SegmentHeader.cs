namespace Orchestrator.Raft.Log;

/// <summary>A Raft log segment's header: its first index and encryption key ID. Flushed before any record.</summary>
internal static class SegmentHeader
{
    /// <summary>Null if the header is damaged or belongs to another segment.</summary>
    public static EncryptedHeader? Read(FileWindow window, ulong firstIndex)
    {
        var header = EncryptedHeader.Read(window.Peek(0, EncryptedHeader.Size), FileHeader.Segment, window.Path);
        return header?.Number == firstIndex ? header : null;
    }

    /// <summary>Whether a crash interrupted the header write. Such a segment never had a record.</summary>
    public static bool IsTorn(FileWindow window)
    {
        FileHeader.RequireSupportedVersion(window, FileHeader.Segment); // other versions may have shorter headers
        var bytes = window.Peek(0, EncryptedHeader.Size);
        // The file's length may reach the disk before its bytes do. A complete header never ends with a zero.
        return window.Length < EncryptedHeader.Size || (window.Length == EncryptedHeader.Size && bytes[^1] == 0);
    }
}
