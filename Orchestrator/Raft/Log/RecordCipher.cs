using System.Buffers.Binary;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;

namespace Orchestrator.Raft.Log;

/// <summary>Encrypts the records of a file that is appended to and may be truncated.</summary>
/// <remarks>
/// An encrypted record is a nonce (12 bytes), the ciphertext and a tag (16 bytes). The nonce is 8 random bytes, drawn
/// each time that the file is opened for writing, and a counter (u32). It therefore does not repeat when an offset is
/// rewritten after truncation or a crash, or when a copy of the directory is restored.
/// </remarks>
internal sealed class RecordCipher(AtRestCipher cipher) : IDisposable
{
    public const int Overhead = AtRestCipher.NonceSize + AtRestCipher.TagSize;

    private readonly byte[] _nonce = new byte[AtRestCipher.NonceSize];
    private uint _left;

    public static RecordCipher ForWriting(AtRestCipher cipher, Action<Span<byte>> random)
    {
        var result = new RecordCipher(cipher) { _left = uint.MaxValue };
        random(result._nonce.AsSpan(0, sizeof(ulong)));
        return result;
    }

    /// <param name="target">the plaintext's length plus <see cref="Overhead"/></param>
    public void Seal(ReadOnlySpan<byte> plain, Span<byte> target, ReadOnlySpan<byte> associated)
    {
        Invariant.Require(_left > 0, "nonces are never used twice");
        BinaryPrimitives.WriteUInt32LittleEndian(_nonce.AsSpan(sizeof(ulong)), _left--);
        _nonce.CopyTo(target);
        cipher.Seal(_nonce, plain, target[_nonce.Length..], associated);
    }

    /// <summary>Returns the plaintext; null if authentication fails.</summary>
    public byte[]? Open(ReadOnlySpan<byte> record, ReadOnlySpan<byte> associated)
    {
        if (record.Length < Overhead)
            return null;
        var plain = new byte[record.Length - Overhead];
        var nonce = record[..AtRestCipher.NonceSize];
        return cipher.TryOpen(nonce, record[nonce.Length..], plain, associated) ? plain : null;
    }

    public void Dispose() => cipher.Dispose();
}
