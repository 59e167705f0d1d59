using System.Buffers.Binary;
using Orchestrator.Core.Security;

namespace Orchestrator.Raft.Log;

/// <summary>The first 64 bytes of an encrypted file, with the key ID and the per-file salt.</summary>
/// <remarks>Layout: file header, a number (u64), key id (u64), salt (24 bytes), CRC-32C of these, end mark. The first
/// two are the "purpose" of the key derivation (HKDF's info), so a file cannot be passed off under another name or
/// kind.</remarks>
/// <param name="Number">depends on the kind of file; for a snapshot, the length of the plaintext</param>
/// <param name="KeyId">the ID of the long-lived key</param>
internal sealed record EncryptedHeader(ulong Number, ulong KeyId, ReadOnlyMemory<byte> Bytes)
{
    public const int Size = 64;

    private const int PurposeSize = 24;
    private const int SaltOffset = 32;
    private const int CheckedSize = SaltOffset + AtRestCipher.SaltSize;
    private const uint EndMark = 0x7B7B7B7B;

    public static EncryptedHeader Create(ReadOnlySpan<byte> kind, ulong number, LogKeys keys)
    {
        var bytes = new byte[Size];
        var id = keys.Active.Id;
        FileHeader.Write(bytes, kind);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(FileHeader.Size), number);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(PurposeSize), id);
        keys.Random(bytes.AsSpan(SaltOffset, AtRestCipher.SaltSize));
        Crc32C.WriteAfter(bytes, CheckedSize);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(CheckedSize + sizeof(uint)), EndMark);
        return new EncryptedHeader(number, id, bytes);
    }

    /// <summary>Null when these are not the bytes of an intact header of this kind.</summary>
    /// <exception cref="LogException">the format version is unsupported</exception>
    public static EncryptedHeader? Read(ReadOnlySpan<byte> source, ReadOnlySpan<byte> kind, string path)
    {
        if (!FileHeader.IsValid(source, kind, path) || !IsIntact(source))
            return null;
        return new EncryptedHeader(
            BinaryPrimitives.ReadUInt64LittleEndian(source[FileHeader.Size..]),
            BinaryPrimitives.ReadUInt64LittleEndian(source[PurposeSize..]),
            source[..Size].ToArray());
    }

    /// <exception cref="LogException">the key is missing</exception>
    public AtRestCipher Cipher(LogKeys keys, string path) => new(
        keys.Find(KeyId, path).Bytes,
        Bytes.Span.Slice(SaltOffset, AtRestCipher.SaltSize),
        Bytes.Span[..PurposeSize]);

    /// <summary>Whether the checked bytes are followed by their checksum and the end mark.</summary>
    private static bool IsIntact(ReadOnlySpan<byte> header) =>
        header.Length >= Size && Crc32C.IsIntact(header, CheckedSize)
        && BinaryPrimitives.ReadUInt32LittleEndian(header[(CheckedSize + sizeof(uint))..]) == EndMark;
}
