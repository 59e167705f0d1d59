using System.Buffers.Binary;

namespace Orchestrator.Raft.Log;

/// <summary>The first 16 bytes of every log file. The layout must stay the same in all versions.</summary>
/// <remarks>kind (8 letters), format version (u32), CRC-32C of these 12 bytes; little-endian.</remarks>
internal static class FileHeader
{
    public const int Size = 16;

    private const uint Version = 2;
    private const int CheckedSize = 12;

    public static ReadOnlySpan<byte> Segment => "swarmlog"u8;
    public static ReadOnlySpan<byte> Snapshot => "swarmsna"u8;
    public static ReadOnlySpan<byte> SnapshotContent => "swarmcon"u8;
    public static ReadOnlySpan<byte> Received => "swarmrec"u8;
    public static ReadOnlySpan<byte> HardState => "swarmhst"u8;
    public static ReadOnlySpan<byte> Keys => "swarmkey"u8;

    public static void Write(Span<byte> target, ReadOnlySpan<byte> kind)
    {
        kind.CopyTo(target);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], Version);
        Crc32C.WriteAfter(target, CheckedSize);
    }

    /// <summary>Whether the bytes begin with an intact header of this kind.</summary>
    /// <exception cref="LogException">the header is intact, but has another format version</exception>
    public static bool IsValid(ReadOnlySpan<byte> source, ReadOnlySpan<byte> kind, string path)
    {
        if (source.Length < Size || !source[..8].SequenceEqual(kind) || !Crc32C.IsIntact(source, CheckedSize))
            return false;
        var version = BinaryPrimitives.ReadUInt32LittleEndian(source[8..]);
        if (version > Version)
            throw new LogException(LogFailure.NewerVersion, $"{path} has format version {version}, but this swarmnet "
                + $"reads only versions up to {Version}: a newer swarmnet wrote the directory. Start that version or a "
                + "later one. Nothing was changed.");
        if (version is > 0 and < Version)
            throw new LogException(LogFailure.ObsoleteVersion, $"{path} has format version {version}, but this "
                + $"swarmnet reads only version {Version}: an unreleased build wrote the file. Create a backup with "
                + "the swarmnet that last used the directory, and restore it with this one. Nothing was changed.");
        return version == Version;
    }

    /// <summary>Accepts a damaged header, which the file's reader reports or repairs.</summary>
    /// <inheritdoc cref="IsValid" path="/exception"/>
    public static void RequireSupportedVersion(FileWindow window, ReadOnlySpan<byte> kind) =>
        _ = IsValid(window.Peek(0, Size), kind, window.Path);
}
