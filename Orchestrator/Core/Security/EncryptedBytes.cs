using System.Security.Cryptography;

namespace Orchestrator.Core.Security;

/// <summary>The encrypted form of a small file: a marker, a salt, the ciphertext and its tag.</summary>
internal static class EncryptedBytes
{
    private static ReadOnlySpan<byte> Marker => "swarmnet autolock 1\n"u8;

    private static int HeaderSize => Marker.Length + AtRestCipher.SaltSize;

    /// <summary>Constant, because the salt gives each message its own key.</summary>
    private static byte[] Nonce => new byte[AtRestCipher.NonceSize];

    public static bool IsEncrypted(ReadOnlySpan<byte> stored) => stored.StartsWith(Marker);

    public static byte[] Encrypt(ReadOnlySpan<byte> key, ReadOnlySpan<byte> plaintext)
    {
        var stored = new byte[HeaderSize + plaintext.Length + AtRestCipher.TagSize];
        Marker.CopyTo(stored);
        var salt = stored.AsSpan(Marker.Length, AtRestCipher.SaltSize);
        RandomNumberGenerator.Fill(salt);
        using var cipher = new AtRestCipher(key, salt, Marker);
        cipher.Seal(Nonce, plaintext, stored.AsSpan(HeaderSize), default);
        return stored;
    }

    /// <summary>Null if the key is wrong or the bytes are damaged.</summary>
    public static byte[]? Open(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored)
    {
        if (!IsEncrypted(stored) || stored.Length < HeaderSize + AtRestCipher.TagSize)
            return null;
        var plaintext = new byte[stored.Length - HeaderSize - AtRestCipher.TagSize];
        using var cipher = new AtRestCipher(key, stored[Marker.Length..HeaderSize], Marker);
        return cipher.TryOpen(Nonce, stored[HeaderSize..], plaintext, default) ? plaintext : null;
    }
}
