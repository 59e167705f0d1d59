using System.Buffers;
using System.Buffers.Binary;

namespace Orchestrator.Core.Serialization;

/// <summary>Buffers consecutive <see cref="FrameStream"/> frames for a single write.</summary>
public sealed class FrameBatch : IBufferWriter<byte>
{
    private const int HeaderBytes = FrameStream.HeaderBytes;
    private const int InitialBytes = 256;

    /// <summary>The pool would keep larger buffers in memory for rare messages.</summary>
    private const int MaxPooledBytes = 128 * 1024;

    private byte[] _bytes = [];

    public int Length { get; private set; }

    /// <summary>Valid until the next call.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    public void Add<T>(T message) where T : class
    {
        var start = Length;
        GetMemory(HeaderBytes);
        Length += HeaderBytes;
        RecordSerializer.Serialize(this, message);
        BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(start), Length - start - HeaderBytes);
    }

    public void Clear(int maxKeptBufferBytes)
    {
        Length = 0;
        if (_bytes.Length > maxKeptBufferBytes)
            Replace([]);
    }

    void IBufferWriter<byte>.Advance(int count) => Length += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = Length + Math.Max(sizeHint, 1);
        if (needed > _bytes.Length)
        {
            var size = Math.Max(needed, Math.Max(InitialBytes, 2 * _bytes.Length));
            Replace(size <= MaxPooledBytes ? ArrayPool<byte>.Shared.Rent(size) : new byte[size]);
        }
        return _bytes.AsMemory(Length);
    }

    private void Replace(byte[] next)
    {
        Written.CopyTo(next);
        if (_bytes.Length <= MaxPooledBytes)
            ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = next;
    }
}
