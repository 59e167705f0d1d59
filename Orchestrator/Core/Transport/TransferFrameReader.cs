using System.Buffers.Binary;
using Orchestrator.Core.Model;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Transport;

/// <summary>
/// Reads the frames of a volume transfer in the format of <see cref="FrameStream"/>. It reads ahead and does not copy
/// their data, so each result is valid only until the next read.
/// </summary>
public sealed class TransferFrameReader(Stream stream)
{
    private const int HeaderBytes = FrameStream.HeaderBytes;

    /// <summary>The array's header, the kind, and the type and length of the data.</summary>
    private const int DataPrefixBytes = 5;

    private readonly byte[] _buffer = new byte[5 * VolumeTransferFrame.MaxBytes];
    private int _current;
    private int _next;
    private int _end;

    private uint NextLength => BinaryPrimitives.ReadUInt32BigEndian(_buffer.AsSpan(_next));

    private bool HasFrame => _end - _next >= HeaderBytes && _end - _next - HeaderBytes >= NextLength;

    private ReadOnlyMemory<byte> NextBody => _buffer.AsMemory(_next + HeaderBytes, (int)NextLength);

    /// <exception cref="EndOfStreamException">the stream has ended</exception>
    /// <exception cref="InvalidDataException">the frame is too long or malformed</exception>
    public async Task<VolumeTransferFrame> ReadAsync(CancellationToken ct)
    {
        while (!HasFrame)
        {
            if (_end - _next >= HeaderBytes && NextLength > VolumeTransferFrame.MaxBytes)
                throw new InvalidDataException($"a transfer frame of {NextLength} bytes is too long");
            if (_next > 0)
                _buffer.AsSpan(_next.._end).CopyTo(_buffer);
            (_next, _end) = (0, _end - _next);
            var count = await stream.ReadAsync(_buffer.AsMemory(_end), ct);
            _end += count > 0 ? count : throw new EndOfStreamException();
        }
        var body = NextBody;
        (_current, _next) = (_next, _next + HeaderBytes + body.Length);
        return DataLengthOf(body.Span) is { } length
            ? new VolumeTransferFrame { Data = body.Slice(DataPrefixBytes, length) }
            : RecordSerializer.Deserialize<VolumeTransferFrame>(body);
    }

    /// <summary>Consumes the data frames that have already arrived after the frame that was read last.</summary>
    /// <returns>the encoding of that frame and the consumed ones</returns>
    public ReadOnlyMemory<byte> TakeEncodedData()
    {
        while (HasFrame && DataLengthOf(NextBody.Span) is not null)
            _next += HeaderBytes + NextBody.Length;
        return _buffer.AsMemory(_current.._next);
    }

    /// <returns>null unless the body is a data frame with a 16-bit length</returns>
    private static int? DataLengthOf(ReadOnlySpan<byte> body)
    {
        if (body is not [>= MessagePackCode.MinFixArray + 2 and <= MessagePackCode.MaxFixArray,
            (byte)VolumeFrameKind.Data, MessagePackCode.Bin16, var high, var low, .. var rest])
            return null;
        var length = (high << 8) | low;
        return length <= rest.Length ? length : null;
    }
}
