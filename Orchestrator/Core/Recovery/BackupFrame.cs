using System.Buffers.Binary;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Recovery;

/// <summary>A backup chunk: ciphertext length (u32, highest bit set on the last chunk), then ciphertext.</summary>
/// <remarks>
/// The file header, the chunk number and the last-chunk flag are associated data. Missing, reordered, duplicated or
/// foreign chunks therefore fail authentication.
/// </remarks>
internal static class BackupFrame
{
    /// <summary>Content bytes per chunk. The last chunk may be smaller.</summary>
    public const int Size = 1024 * 1024;

    public const int PrefixSize = sizeof(uint);

    private const uint LastChunkFlag = 1u << 31;

    /// <summary>Returns the encrypted chunk, including its length prefix.</summary>
    public static byte[] Seal(BackupKey key, ulong number, bool isLast, ReadOnlySpan<byte> plain)
    {
        var frame = new byte[PrefixSize + plain.Length + AtRestCipher.TagSize];
        var length = (uint)(frame.Length - PrefixSize);
        BinaryPrimitives.WriteUInt32LittleEndian(frame, isLast ? length | LastChunkFlag : length);
        key.Cipher.Seal(Nonce(number), plain, frame.AsSpan(PrefixSize), AssociatedData(key, number, isLast));
        return frame;
    }

    /// <summary>The ciphertext length; null if the prefix is invalid.</summary>
    public static int? LengthOf(ReadOnlySpan<byte> prefix)
    {
        var length = BinaryPrimitives.ReadUInt32LittleEndian(prefix) & ~LastChunkFlag;
        return length is >= AtRestCipher.TagSize and <= Size + AtRestCipher.TagSize ? (int)length : null;
    }

    public static bool IsLast(ReadOnlySpan<byte> prefix) =>
        (BinaryPrimitives.ReadUInt32LittleEndian(prefix) & LastChunkFlag) != 0;

    /// <summary>Decrypts a chunk; null if authentication fails.</summary>
    public static byte[]? Open(BackupKey key, ulong number, bool isLast, ReadOnlySpan<byte> sealedBytes)
    {
        var plain = new byte[sealedBytes.Length - AtRestCipher.TagSize];
        return key.Cipher.TryOpen(Nonce(number), sealedBytes, plain, AssociatedData(key, number, isLast))
            ? plain
            : null;
    }

    private static byte[] Nonce(ulong number)
    {
        var nonce = new byte[AtRestCipher.NonceSize];
        BinaryPrimitives.WriteUInt64LittleEndian(nonce, number);
        return nonce;
    }

    private static byte[] AssociatedData(BackupKey key, ulong number, bool isLast)
    {
        var bytes = new byte[BackupKey.HeaderSize + sizeof(ulong) + 1];
        key.Header.Span.CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(BackupKey.HeaderSize), number);
        bytes[^1] = isLast ? (byte)1 : (byte)0;
        return bytes;
    }
}
