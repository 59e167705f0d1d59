using System.Buffers.Binary;
using System.Net.Sockets;
using Orchestrator.Primitives.Tunnels;

namespace Orchestrator.Runtime.Docker;

/// <summary>Reads a command's output from the engine's connection.</summary>
/// <param name="isTerminal">the output is raw; otherwise the engine frames it</param>
internal sealed class ExecOutput(NetworkStream connection, bool isTerminal)
{
    private const int HeaderBytes = 8;
    private const byte Stderr = 2;

    /// <summary>The engine and the pipes before it hold about 1.5 MB.</summary>
    private const int MaxBytesAhead = 4 << 20;

    private readonly byte[] _buffer = new byte[TaskFrame.MaxPayloadBytes];
    private readonly Queue<byte[]> _ahead = new();
    private ReadOnlyMemory<byte> _current;
    private int _bytesAhead;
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

    /// <summary>Moves the bytes that have arrived into memory, without waiting for more.</summary>
    public async Task ReadAheadAsync(CancellationToken ct)
    {
        while (_bytesAhead < MaxBytesAhead && connection.Socket.Available is var available and > 0)
        {
            var bytes = new byte[available];
            await connection.ReadExactlyAsync(bytes, ct);
            _ahead.Enqueue(bytes);
            _bytesAhead += available;
        }
    }

    private async ValueTask<int> ReadAsync(Memory<byte> target, CancellationToken ct)
    {
        if (_current.IsEmpty && _ahead.TryDequeue(out var next))
            (_current, _bytesAhead) = (next, _bytesAhead - next.Length);
        if (Math.Min(target.Length, _current.Length) is var count and > 0)
        {
            _current[..count].CopyTo(target);
            _current = _current[count..];
            return count;
        }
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
