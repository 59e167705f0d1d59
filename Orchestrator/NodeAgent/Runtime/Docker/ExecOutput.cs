using System.Buffers.Binary;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads the output of <c>docker exec</c> from the engine's connection.</summary>
/// <param name="isTerminal">the output is raw; otherwise each frame has a header with its stream and length</param>
internal sealed class ExecOutput(NetworkStream connection, bool isTerminal)
{
    private const int HeaderBytes = 8;
    private const byte Stderr = 2;

    private readonly byte[] _buffer = new byte[TaskFrame.MaxPayloadBytes];
    private readonly Queue<byte[]> _readAheadChunks = new();
    private ReadOnlyMemory<byte> _restOfChunk;
    private byte[]? _aheadBuffer;
    private int _bytesAhead;
    private bool _hasEnded;
    private TaskFrameKind _kind = TaskFrameKind.Data;
    private long _restOfFrame = isTerminal ? long.MaxValue : 0;

    /// <returns>a frame that is valid until the next call; null at the end</returns>
    public async Task<TaskFrame?> ReadAsync(CancellationToken ct)
    {
        while (_restOfFrame == 0)
        {
            for (int filled = 0, part; filled < HeaderBytes; filled += part)
                if ((part = await ReadAsync(_buffer.AsMemory(filled..HeaderBytes), ct)) == 0)
                    return null;
            _kind = _buffer[0] == Stderr ? TaskFrameKind.Stderr : TaskFrameKind.Data;
            _restOfFrame = BinaryPrimitives.ReadUInt32BigEndian(_buffer.AsSpan(4));
        }
        var count = await ReadAsync(_buffer.AsMemory(0, (int)Math.Min(_restOfFrame, _buffer.Length)), ct);
        _restOfFrame -= count;
        return count == 0 ? null : new TaskFrame(_kind, _buffer.AsMemory(0, count));
    }

    /// <summary>Reads into memory until the output ends or the limit is reached. Cancelling loses nothing.</summary>
    public async Task ReadAheadAsync(int maxBytes, CancellationToken ct)
    {
        while (_bytesAhead < maxBytes && !_hasEnded)
        {
            _aheadBuffer ??= new byte[TaskFrame.MaxPayloadBytes];
            var count = await ReceiveAsync(_aheadBuffer, ct);
            _hasEnded = count == 0;
            if (count > 0)
                _readAheadChunks.Enqueue(_aheadBuffer[..count]);
            _bytesAhead += count;
        }
    }

    private async ValueTask<int> ReadAsync(Memory<byte> target, CancellationToken ct)
    {
        if (_restOfChunk.IsEmpty && _readAheadChunks.TryDequeue(out var next))
            (_restOfChunk, _bytesAhead) = (next, _bytesAhead - next.Length);
        var count = Math.Min(target.Length, _restOfChunk.Length);
        if (count == 0)
            return await ReceiveAsync(target, ct);
        _restOfChunk[..count].CopyTo(target);
        _restOfChunk = _restOfChunk[count..];
        return count;
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> target, CancellationToken ct)
    {
        try
        {
            return await connection.ReadAsync(target, ct);
        }
        catch (IOException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            return 0; // The command left input unread. A Unix socket reports that only after all of its output.
        }
    }
}
