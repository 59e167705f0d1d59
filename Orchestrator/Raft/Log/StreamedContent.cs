using System.Buffers;

namespace Orchestrator.Raft.Log;

/// <summary>Receives consecutive parts of a file. The bytes are valid only during the call.</summary>
internal delegate void ByteSink(ReadOnlySpan<byte> bytes);

/// <summary>Content that is produced while it is written, because it may have hundreds of megabytes.</summary>
internal sealed record StreamedContent(long Length, Action<ByteSink> WriteTo);

internal sealed class SinkWriter(ByteSink sink) : IBufferWriter<byte>
{
    /// <summary>Below the threshold of the large object heap.</summary>
    private const int BufferSize = 64 * 1024;

    private byte[] _buffer = new byte[BufferSize];

    public void Advance(int count) => sink(_buffer.AsSpan(0, count));

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_buffer.Length < sizeHint)
            _buffer = new byte[sizeHint];
        return _buffer;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
