using System.Buffers;

namespace Orchestrator.Core.Serialization;

/// <summary>
/// Collects bytes in pooled chunks. A doubling array would leave up to four times a large command in the large object
/// heap, which only a full collection frees.
/// </summary>
internal sealed class PooledWriter : IBufferWriter<byte>, IDisposable
{
    private const int ChunkSize = 16 * 1024;

    private List<ArraySegment<byte>>? _full;
    private byte[] _chunk = ArrayPool<byte>.Shared.Rent(ChunkSize);
    private int _used;

    public void Advance(int count) => _used += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_chunk.Length - _used < Math.Max(sizeHint, 1))
        {
            var next = sizeHint > ChunkSize ? new byte[sizeHint] : ArrayPool<byte>.Shared.Rent(ChunkSize);
            (_full ??= []).Add(new(_chunk, 0, _used));
            (_chunk, _used) = (next, 0);
        }
        return _chunk.AsMemory(_used);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public byte[] ToArray()
    {
        if (_full is null)
            return _chunk[.._used];
        var (bytes, offset) = (new byte[_full.Sum(part => part.Count) + _used], 0);
        foreach (var part in _full)
        {
            part.CopyTo(bytes, offset);
            offset += part.Count;
        }
        Array.Copy(_chunk, 0, bytes, offset, _used);
        return bytes;
    }

    public void Dispose()
    {
        _full?.ForEach(Return);
        Return(new(_chunk, 0, _used));
        (_full, _chunk, _used) = (null, [], 0);
    }

    private static void Return(ArraySegment<byte> part)
    {
        if (part.Array!.Length != ChunkSize)
            return;
        part.AsSpan().Clear(); // it may contain secrets
        ArrayPool<byte>.Shared.Return(part.Array);
    }
}
