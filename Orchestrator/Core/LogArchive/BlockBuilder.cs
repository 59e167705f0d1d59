using System.Buffers;
using Orchestrator.Core.Model;
using SerializerFoundation;

namespace Orchestrator.Core.LogArchive;

/// <summary>Encodes the records of one block. Each is four MessagePack values: the kind, the differences of the number
/// and of the time in ticks from the previous record, and the content.</summary>
/// <param name="first">the lowest number that the block covers</param>
public sealed class BlockBuilder(long first)
{
    /// <summary>A decompressed block then stays below the size of the runtime's large objects.</summary>
    public const int TargetBytes = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _raw = new();
    private long _number;
    private long _ticks;
    private DateTimeOffset _from = DateTimeOffset.MaxValue;
    private DateTimeOffset _to = DateTimeOffset.MinValue;
    private bool _hasGaps;

    public bool IsFull => _raw.WrittenCount >= TargetBytes;

    public void Add(ArchiveRecord record)
    {
        var writer = new BufferWriterWriteBuffer(_raw);
        writer.WriteByte((byte)record.Kind);
        writer.WriteInt64(record.Number - _number);
        writer.WriteInt64(record.Time.UtcTicks - _ticks);
        writer.WriteBinary(record.Content.Span);
        writer.Flush();
        (_number, _ticks) = (record.Number, record.Time.UtcTicks);
        _from = record.From < _from ? record.From : _from;
        _to = record.Time > _to ? record.Time : _to;
        _hasGaps |= record.Kind == RecordKind.Gap;
    }

    /// <param name="template">has the fields that do not follow from the records</param>
    public ArchiveBlock Build(ArchiveBlock template) => template with
    {
        First = first, End = _number + 1, From = _from, To = _to, HasGaps = _hasGaps, RawBytes = _raw.WrittenCount,
        Data = ArchiveCodec.Compress(_raw.WrittenSpan),
    };
}
