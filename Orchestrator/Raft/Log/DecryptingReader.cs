using Orchestrator.Core.Security;

namespace Orchestrator.Raft.Log;

/// <summary>Decrypts any range of an <see cref="EncryptedFile"/>, made of authenticated 64 KiB frames.</summary>
internal sealed class DecryptingReader(FileWindow window, AtRestCipher cipher, long length) : IDisposable
{
    private readonly byte[] _nonce = new byte[AtRestCipher.NonceSize];
    private readonly byte[] _frame = new byte[EncryptedFile.FrameSize];

    /// <summary>The plaintext length.</summary>
    public long Length { get; } = length;

    /// <summary>Null if the header is damaged or the length is wrong. The reader owns the window.</summary>
    /// <exception cref="LogException">the key is missing</exception>
    public static DecryptingReader? Open(FileWindow window, ReadOnlySpan<byte> kind, LogKeys keys)
    {
        var header = EncryptedHeader.Read(window.Peek(0, EncryptedHeader.Size), kind, window.Path);
        if (header is null || header.Number > long.MaxValue / 2 || window.Length != StoredLength((long)header.Number))
            return null;
        return new DecryptingReader(window, header.Cipher(keys, window.Path), (long)header.Number);
    }

    /// <summary>False if a frame fails authentication.</summary>
    /// <param name="target">the range must lie within <see cref="Length"/></param>
    public bool TryRead(long offset, Span<byte> target)
    {
        while (!target.IsEmpty)
        {
            var number = offset / EncryptedFile.FrameSize;
            var within = (int)(offset % EncryptedFile.FrameSize);
            if (!TryReadFrame(number, out var plain))
                return false;
            var taken = Math.Min(plain.Length - within, target.Length);
            plain.Slice(within, taken).CopyTo(target);
            target = target[taken..];
            offset += taken;
        }
        return true;
    }

    public void Dispose()
    {
        cipher.Dispose();
        window.Dispose();
    }

    private bool TryReadFrame(long number, out ReadOnlySpan<byte> plain)
    {
        var left = Length - (number * EncryptedFile.FrameSize);
        var size = (int)Math.Min(EncryptedFile.FrameSize, left);
        var stored = window.Peek(
            EncryptedHeader.Size + (number * EncryptedFile.StoredFrameSize), size + AtRestCipher.TagSize);
        EncryptedFile.Nonce(_nonce, number);
        plain = _frame.AsSpan(0, size);
        var isLast = left <= EncryptedFile.FrameSize;
        return cipher.TryOpen(_nonce, stored, _frame.AsSpan(0, size), EncryptedFile.Associated(isLast));
    }

    private static long StoredLength(long plain)
    {
        var frames = (plain + EncryptedFile.FrameSize - 1) / EncryptedFile.FrameSize;
        return EncryptedHeader.Size + plain + (frames * AtRestCipher.TagSize);
    }
}
