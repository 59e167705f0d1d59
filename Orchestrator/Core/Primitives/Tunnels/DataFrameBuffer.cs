namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>Data frames that a <see cref="TaskChannel"/> sends in one write, because every relay on the way pays for a
/// write with thread switches. All frames but the last are full.</summary>
internal sealed class DataFrameBuffer
{
    private const int FrameBytes = TaskFrame.HeaderBytes + TaskFrame.MaxPayloadBytes;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(TaskChannel.BulkBytes);
    private int _length; // including the headers, which only Take writes

    /// <summary>Where the next bytes of data go. Empty if the batch is full.</summary>
    public Memory<byte> Space => _buffer.AsMemory(
        Math.Min(Position, _buffer.Length)..Math.Min((_length / FrameBytes + 1) * FrameBytes, _buffer.Length));

    private int Position => _length % FrameBytes == 0 ? _length + TaskFrame.HeaderBytes : _length;

    /// <param name="count">bytes written to <see cref="Space"/></param>
    public void Advance(int count) => _length = count == 0 ? _length : Position + count;

    /// <summary>Empties the batch.</summary>
    /// <returns>the frames, valid until the next write to <see cref="Space"/>, and the credit that they use</returns>
    public (ReadOnlyMemory<byte> Frames, int Cost) Take()
    {
        var (frames, cost) = (_buffer.AsMemory(0, _length), 0);
        for (var start = 0; start < _length; start += FrameBytes)
        {
            var payload = frames[(start + TaskFrame.HeaderBytes)..Math.Min(start + FrameBytes, _length)];
            var frame = new TaskFrame(TaskFrameKind.Data, payload);
            frame.WriteHeader(frames.Span[start..]);
            cost += frame.Cost;
        }
        _length = 0;
        return (frames, cost);
    }
}
