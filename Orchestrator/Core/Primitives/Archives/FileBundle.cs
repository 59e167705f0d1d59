using System.IO.Compression;
using System.Text;

namespace Orchestrator.Core.Primitives.Archives;

/// <summary>The numeric values are persisted and must not change.</summary>
public enum BundleKind : byte
{
    Folder = 1,
    Regular = 2,
    Link = 3,
}

/// <param name="Name">relative to the root, whose name is empty</param>
/// <param name="Content">a file's bytes, or a link's target</param>
public sealed record BundleEntry(string Name, BundleKind Kind, UnixFileMode Mode, byte[] Content)
{
    public string Parent => Name[..Math.Max(Name.LastIndexOf('/'), 0)];
}

/// <summary>A file or a small folder as the data of a secret.</summary>
/// <remarks>Unlike tar, it has no times or owners, so every checkout of the same files gives the same bytes.</remarks>
public static class FileBundle
{
    public const int MaxEntries = 2000;

    /// <summary>The maximum uncompressed size of a bundle. Each task holds its read-only files in memory.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    public const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;

    private const byte Version = 1;
    private const int MaxNameBytes = 4096;

    public static byte[] Pack(IReadOnlyCollection<BundleEntry> entries)
    {
        using var packed = new MemoryStream();
        using (var writer = new BinaryWriter(new ZLibStream(packed, CompressionLevel.SmallestSize)))
        {
            writer.Write(Version);
            writer.Write(entries.Count);
            foreach (var entry in entries.OrderBy(entry => entry.Name, StringComparer.Ordinal))
            {
                WriteBytes(writer, Encoding.UTF8.GetBytes(entry.Name));
                writer.Write((byte)entry.Kind);
                writer.Write((ushort)entry.Mode);
                WriteBytes(writer, entry.Content);
            }
        }
        return packed.ToArray();
    }

    /// <returns>the root, then the other entries, each after its folder</returns>
    /// <exception cref="InvalidDataException">the data is malformed or exceeds the limits</exception>
    /// <exception cref="IOException">the data ends early</exception>
    public static List<BundleEntry> Unpack(byte[] packed)
    {
        using var reader = new BinaryReader(new ZLibStream(new MemoryStream(packed), CompressionMode.Decompress));
        var (version, count) = (reader.ReadByte(), reader.ReadInt32());
        if (version != Version || count is < 1 or > MaxEntries)
            throw new InvalidDataException("the data is not a file bundle");
        var entries = new List<BundleEntry>();
        var kinds = new Dictionary<string, BundleKind>(StringComparer.Ordinal);
        for (var remaining = MaxBytes; entries.Count < count; remaining -= entries[^1].Content.Length)
        {
            var entry = new BundleEntry(
                Encoding.UTF8.GetString(ReadBytes(reader, MaxNameBytes)), (BundleKind)reader.ReadByte(),
                (UnixFileMode)reader.ReadUInt16() & Permissions, ReadBytes(reader, remaining));
            var isValid = entries.Count == 0
                ? entry is { Name: "", Kind: BundleKind.Folder or BundleKind.Regular }
                : IsRelative(entry.Name) && kinds.GetValueOrDefault(entry.Parent) == BundleKind.Folder;
            if (!isValid || !Enum.IsDefined(entry.Kind) || !kinds.TryAdd(entry.Name, entry.Kind))
                throw new InvalidDataException($"entry {entries.Count + 1} of the file bundle is not valid");
            entries.Add(entry);
        }
        return entries;
    }

    public static bool IsRelative(string name) =>
        !name.Contains('\0', StringComparison.Ordinal) && name.Split('/').All(part => part is not ("" or "." or ".."));

    private static void WriteBytes(BinaryWriter writer, byte[] bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    private static byte[] ReadBytes(BinaryReader reader, int limit)
    {
        var length = reader.ReadInt32();
        if (length < 0 || length > limit)
            throw new InvalidDataException("the file bundle is too large");
        var bytes = new byte[length];
        reader.BaseStream.ReadExactly(bytes);
        return bytes;
    }
}
