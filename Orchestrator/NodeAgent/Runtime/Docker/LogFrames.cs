using System.Buffers;
using System.Buffers.Binary;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads a log without a TTY: messages with 8-byte headers (stream, 3 zeros, big-endian length).</summary>
internal static class LogFrames
{
    private const int HeaderBytes = 8;

    /// <summary>Engines cut messages at 16 KiB; log drivers may be more generous.</summary>
    private const int MaxFrameBytes = 4 << 20;

    /// <param name="last">the timestamp for a message that has none</param>
    /// <returns>false without a complete frame; one that is truncated by the end of the log is never read</returns>
    /// <exception cref="InvalidDataException">it is not a framed log</exception>
    public static bool TryTake(ref ReadOnlySequence<byte> buffer, DateTimeOffset last, out EngineLogEntry message)
    {
        message = default;
        if (buffer.Length < HeaderBytes)
            return false;
        Span<byte> header = stackalloc byte[HeaderBytes];
        buffer.Slice(0, HeaderBytes).CopyTo(header);
        var length = BinaryPrimitives.ReadUInt32BigEndian(header[4..]);
        if (header[0] > (byte)LogStream.System || length > MaxFrameBytes)
            throw new InvalidDataException("the Docker engine's log stream is not framed as expected");
        if (buffer.Length < HeaderBytes + length)
            return false;
        // 0 is stdin, which an engine writes to stdout.
        var stream = header[0] == 0 ? LogStream.Stdout : (LogStream)header[0];
        message = EngineLogEntry.Parse(stream, buffer.Slice(HeaderBytes, length).ToArray(), last);
        buffer = buffer.Slice(HeaderBytes + length);
        return true;
    }
}
