using System.Buffers.Binary;
using System.Security.Cryptography;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>Encrypts the files of the log archive. The key file holds keys of 32 bytes, the active one last, and
/// autolock encrypts it. It is created on first use. Thread-safe.</summary>
/// <remarks>An encrypted message is the key's fingerprint, a salt, the ciphertext and its tag.</remarks>
public sealed class ArchiveKeys(string path, DiskEncryption encryption)
{
    public const string FileName = "keys";

    public const int Overhead = HeaderSize + AtRestCipher.TagSize;

    private const int HeaderSize = sizeof(ulong) + AtRestCipher.SaltSize;

    /// <summary>Constant, because the salt gives each message its own key.</summary>
    private static readonly byte[] Nonce = new byte[AtRestCipher.NonceSize];

    private readonly Lock _lock = new();
    private (ulong Id, byte[] Bytes)[]? _keys;

    private static ReadOnlySpan<byte> Purpose => "swarmnet log archive 1"u8;

    /// <exception cref="IOException">the key file cannot be read or created</exception>
    public byte[] Seal(ReadOnlySpan<byte> plaintext)
    {
        (ulong Id, byte[] Bytes) key;
        lock (_lock)
            key = (Load().Length > 0 ? Load() : AddKey())[^1];
        var stored = new byte[Overhead + plaintext.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(stored, key.Id);
        var salt = stored.AsSpan(sizeof(ulong), AtRestCipher.SaltSize);
        RandomNumberGenerator.Fill(salt);
        using var cipher = new AtRestCipher(key.Bytes, salt, Purpose);
        cipher.Seal(Nonce, plaintext, stored.AsSpan(HeaderSize), default);
        return stored;
    }

    /// <returns>null if the message is damaged, or its key is lost</returns>
    /// <exception cref="IOException">the key file cannot be read</exception>
    public byte[]? Open(ReadOnlySpan<byte> stored)
    {
        if (stored.Length < Overhead)
            return null;
        var id = BinaryPrimitives.ReadUInt64LittleEndian(stored);
        byte[]? key;
        lock (_lock)
            key = Array.Find(Load(), known => known.Id == id).Bytes;
        if (key is null)
            return null;
        var plaintext = new byte[stored.Length - Overhead];
        using var cipher = new AtRestCipher(key, stored[sizeof(ulong)..HeaderSize], Purpose);
        return cipher.TryOpen(Nonce, stored[HeaderSize..], plaintext, default) ? plaintext : null;
    }

    /// <summary>Later messages get a new key. The earlier keys stay, for the earlier messages.</summary>
    public void Rotate()
    {
        lock (_lock)
            if (Load().Length > 0)
                AddKey();
    }

    private (ulong Id, byte[] Bytes)[] AddKey()
    {
        byte[] content =
            [.. Load().SelectMany(key => key.Bytes), .. RandomNumberGenerator.GetBytes(AtRestCipher.KeySize)];
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, DurableFile.OwnerOnlyDirectory);
        encryption.WriteFile(path, content);
        return _keys = Parse(content);
    }

    private (ulong Id, byte[] Bytes)[] Load()
    {
        try
        {
            return _keys ??= Parse(File.Exists(path) ? encryption.ReadFile(path) : []);
        }
        catch (InvalidDataException)
        {
            return _keys = []; // the files of the lost keys count as damaged
        }
    }

    private static (ulong Id, byte[] Bytes)[] Parse(byte[] content) =>
    [
        .. content.Chunk(AtRestCipher.KeySize).Where(key => key.Length == AtRestCipher.KeySize)
            .Select(key => (AtRestCipher.Fingerprint(key), key)),
    ];
}
