using System.Buffers.Binary;
using Orchestrator.Core.Security;

namespace Orchestrator.Raft.Log;

/// <summary>A write-once file that is encrypted in frames and supports random access.</summary>
/// <remarks>
/// An <see cref="EncryptedHeader"/> whose number is the plaintext length, then frames of 64 KiB (the last may be
/// shorter): ciphertext and tag (16 bytes). A frame's nonce is its number, which is safe because each file has its own
/// key. The tag also covers whether the frame is the last, so that swapped, missing or truncated frames are detected.
/// </remarks>
internal static class EncryptedFile
{
    public const int FrameSize = 64 * 1024;
    public const int StoredFrameSize = FrameSize + AtRestCipher.TagSize;

    public static void Encrypt(ReadOnlySpan<byte> kind, StreamedContent content, LogKeys keys, ByteSink file)
    {
        var header = EncryptedHeader.Create(kind, (ulong)content.Length, keys);
        file(header.Bytes.Span);
        using var cipher = header.Cipher(keys, "a new file");
        var (plain, stored) = (new byte[FrameSize], new byte[StoredFrameSize]);
        var nonce = new byte[AtRestCipher.NonceSize];
        var (filled, frame, left) = (0, 0L, content.Length);
        content.WriteTo(part =>
        {
            while (!part.IsEmpty)
            {
                var taken = Math.Min(part.Length, FrameSize - filled);
                part[..taken].CopyTo(plain.AsSpan(filled));
                part = part[taken..];
                filled += taken;
                left -= taken;
                if (filled < FrameSize && left > 0)
                    continue;
                Nonce(nonce, frame++);
                cipher.Seal(nonce, plain.AsSpan(0, filled), stored, Associated(left == 0));
                file(stored.AsSpan(0, filled + AtRestCipher.TagSize));
                filled = 0;
            }
        });
    }

    public static void Nonce(Span<byte> nonce, long frame)
    {
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, frame);
    }

    public static ReadOnlySpan<byte> Associated(bool isLast) => isLast ? "last"u8 : "more"u8;
}
