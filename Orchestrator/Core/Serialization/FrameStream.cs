using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;

namespace Orchestrator.Core.Serialization;

/// <summary>Frames messages on a byte stream: a four-byte big-endian length, then one MessagePack value.</summary>
public static class FrameStream
{
    public const int HeaderBytes = 4;

    /// <summary>The maximum preallocation. Beyond it, the buffer grows only as bytes arrive.</summary>
    private const int MaxPreallocation = 64 * 1024;

    /// <summary>Writes one frame in a single write and flushes. Only one writer per stream at a time.</summary>
    public static async ValueTask WriteFrameAsync<T>(Stream stream, T message, CancellationToken ct) where T : class
    {
        var frame = new FrameBatch();
        frame.Add(message);
        await stream.WriteAsync(frame.Written, ct);
        await stream.FlushAsync(ct);
        frame.Clear(maxKeptBufferBytes: 0); // not after a cancellation, when the stream may still use the buffer
    }

    /// <summary>Reads one frame; null when the stream ends between two of them.</summary>
    /// <param name="stream">one reader at a time</param>
    /// <param name="maxBytes">longest message to accept, without the length itself</param>
    /// <param name="ct">cancelling leaves the stream mid-frame, so no further read can succeed</param>
    /// <exception cref="EndOfStreamException">the stream ends inside a frame</exception>
    /// <exception cref="InvalidDataException">the frame is longer than allowed, or holds no such message</exception>
    public static async ValueTask<T?> ReadFrameAsync<T>(Stream stream, int maxBytes, CancellationToken ct)
        where T : class
    {
        var header = new byte[HeaderBytes];
        var read = await stream.ReadAtLeastAsync(header, HeaderBytes, throwOnEndOfStream: false, ct);
        if (read == 0)
            return null;
        if (read < HeaderBytes)
            throw new EndOfStreamException(
                $"the stream ended after {read} of the {HeaderBytes} bytes of a frame's length");
        var length = BinaryPrimitives.ReadUInt32BigEndian(header);
        if (length > maxBytes)
            throw new InvalidDataException(
                $"a frame of {length} bytes is announced for {typeof(T).Name}: the limit is {maxBytes} bytes");
        // A deserialized message has copies of its bytes, so the buffer can be reused.
        var buffer = ArrayPool<byte>.Shared.Rent(Math.Min((int)length, MaxPreallocation));
        var message = RecordSerializer.Deserialize<T>(await ReadBodyAsync(stream, buffer, (int)length, ct));
        ArrayPool<byte>.Shared.Return(buffer);
        return message;
    }

    /// <summary>Reads one frame as from a stream, but without a copy if it has arrived in one piece.</summary>
    /// <param name="arrived">the result of a read that has not been advanced yet</param>
    public static ValueTask<T?> ReadFrameAsync<T>(
        PipeReader input, ReadResult arrived, int maxBytes, CancellationToken ct) where T : class
    {
        var bytes = arrived.Buffer.First;
        if (!BinaryPrimitives.TryReadUInt32BigEndian(bytes.Span, out var length)
            || length > Math.Min(maxBytes, bytes.Length - HeaderBytes))
        {
            input.AdvanceTo(arrived.Buffer.Start);
            return ReadFrameAsync<T>(input.AsStream(leaveOpen: true), maxBytes, ct);
        }
        try
        {
            return new(RecordSerializer.Deserialize<T>(bytes.Slice(HeaderBytes, (int)length)));
        }
        finally
        {
            input.AdvanceTo(arrived.Buffer.GetPosition(HeaderBytes + length));
        }
    }

    private static async ValueTask<ReadOnlyMemory<byte>> ReadBodyAsync(
        Stream stream, byte[] body, int length, CancellationToken ct)
    {
        var read = 0;
        while (true)
        {
            var end = Math.Min(length, body.Length);
            read += await stream.ReadAtLeastAsync(body.AsMemory(read..end), end - read, throwOnEndOfStream: false, ct);
            if (read < end)
                throw new EndOfStreamException($"the stream ended after {read} of the {length} bytes of a frame");
            if (read == length)
                return body.AsMemory(0, length);
            Array.Resize(ref body, (int)Math.Min(length, body.Length * 2L));
        }
    }
}
