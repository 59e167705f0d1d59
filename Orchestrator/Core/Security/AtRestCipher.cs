using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orchestrator.Core.Security;

/// <summary>AES-256-GCM for data at rest. Each file's key is HKDF-SHA256 of a long-lived key and a salt.</summary>
/// <remarks>Each file has 192 random bits of salt, so the caller must keep nonces unique only within a file.</remarks>
public sealed class AtRestCipher : IDisposable
{
    public const int KeySize = 32;
    public const int SaltSize = 24;
    public const int NonceSize = 12;
    public const int TagSize = 16;

    private readonly AesGcm _aes;

    /// <param name="purpose">the kind of file; each purpose derives a different key</param>
    public AtRestCipher(ReadOnlySpan<byte> key, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> purpose)
    {
        Span<byte> derived = stackalloc byte[KeySize];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, derived, salt, purpose);
        _aes = new AesGcm(derived, TagSize);
        CryptographicOperations.ZeroMemory(derived);
    }

    /// <summary>Identifies a key without revealing it; never 0.</summary>
    public static ulong Fingerprint(ReadOnlySpan<byte> key)
    {
        Span<byte> derived = stackalloc byte[sizeof(ulong)];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, derived, salt: default, "swarmnet key fingerprint"u8);
        return BinaryPrimitives.ReadUInt64LittleEndian(derived) | 1;
    }

    /// <param name="nonce">never used before with this file</param>
    /// <param name="target">receives ciphertext and tag: the plaintext length plus <see cref="TagSize"/></param>
    /// <param name="associated">authenticated but not stored; must match on decryption</param>
    public void Seal(
        ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> plain, Span<byte> target, ReadOnlySpan<byte> associated) =>
        _aes.Encrypt(nonce, plain, target[..plain.Length], target.Slice(plain.Length, TagSize), associated);

    /// <summary>Decrypts; false if authentication fails.</summary>
    /// <param name="plain">the input length minus <see cref="TagSize"/></param>
    public bool TryOpen(
        ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> ciphertextAndTag, Span<byte> plain, ReadOnlySpan<byte> associated)
    {
        try
        {
            _aes.Decrypt(nonce, ciphertextAndTag[..^TagSize], ciphertextAndTag[^TagSize..], plain, associated);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _aes.Dispose();
}
