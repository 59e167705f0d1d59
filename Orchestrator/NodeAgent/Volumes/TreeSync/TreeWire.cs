using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>
/// The instructions of a pass: one rsync-like run that makes the receiver's directory tree equal to the sender's. All
/// but the last three begin with a name in the current directory.
/// </summary>
internal enum TreeOperation : byte
{
    /// <summary>Enters a directory, which is created if necessary, until <see cref="Close"/>.</summary>
    Enter = 1,

    Delete = 2,

    /// <summary>Replaces the name with an empty file, which is open until <see cref="Close"/>.</summary>
    Create = 3,

    /// <summary>Opens an existing file until <see cref="Close"/>.</summary>
    Patch = 4,

    /// <summary>Replaces the name with a symbolic link, FIFO, socket or device.</summary>
    Special = 5,

    /// <summary>Makes the name a hard link to a path that came earlier in the pass.</summary>
    Link = 6,

    Write = 7,

    /// <summary>Zeroes a range of the open file, by punching a hole if the file system can.</summary>
    Punch = 8,

    /// <summary>Sets the metadata of the open file or the current directory, and leaves it.</summary>
    Close = 9,
}

/// <summary>The encodings and limits that sender, receiver and the index of transferred files share.</summary>
internal static class TreeWire
{
    /// <summary>Files are compared and sent in blocks of at most this size.</summary>
    public const int BlockBytes = 64 * 1024;

    /// <summary>Limits directory nesting, because each level keeps a file descriptor open.</summary>
    public const int MaxDepth = 256;

    private const int MaxNameBytes = 255;

    public static UInt128 Hash(ReadOnlySpan<byte> data)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(data, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    public static void WriteHash(this BinaryWriter writer, UInt128 hash)
    {
        writer.Write((ulong)(hash >> 64));
        writer.Write((ulong)hash);
    }

    public static UInt128 ReadHash(this BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadUInt64());

    public static void WriteTime(this BinaryWriter writer, TreeTime time)
    {
        writer.Write(time.Seconds);
        writer.Write(time.Nanos);
    }

    public static TreeTime ReadTime(this BinaryReader reader) => new(reader.ReadInt64(), reader.ReadUInt32());

    public static void WriteBlob(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    public static byte[] ReadBlob(this BinaryReader reader)
    {
        var bytes = new byte[reader.ReadCount(BlockBytes)];
        reader.BaseStream.ReadExactly(bytes);
        return bytes;
    }

    public static int ReadCount(this BinaryReader reader, int max)
    {
        var count = reader.ReadInt32();
        return count >= 0 && count <= max ? count : throw Invalid("a length is out of range");
    }

    public static void WriteText(this BinaryWriter writer, string text) =>
        writer.WriteBlob(Encoding.Latin1.GetBytes(text));

    public static string ReadText(this BinaryReader reader) => Encoding.Latin1.GetString(reader.ReadBlob());

    /// <summary>Reads a name that cannot lead out of its directory.</summary>
    public static string ReadName(this BinaryReader reader) =>
        reader.ReadText() is { Length: > 0 and <= MaxNameBytes } name and not ("." or "..")
        && !name.AsSpan().ContainsAny('/', '\0')
            ? name
            : throw Invalid("a file name is not valid");

    public static InvalidDataException Invalid(string reason) => new($"the transfer is corrupt: {reason}");

    public static void RequireDepth(int depth)
    {
        if (depth > MaxDepth)
            throw new IOException($"directories are nested more than {MaxDepth} levels deep");
    }

    public static IOException ErrorAt(IEnumerable<string> path, Exception cause)
    {
        var text = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(string.Join('/', path)));
        var shown = SanitizedText.ReplaceControls(text, '?', MaxNameBytes);
        return new($"/{shown}: {cause.Message}", cause);
    }
}
