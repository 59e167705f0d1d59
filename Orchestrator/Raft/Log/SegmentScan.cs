using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

/// <summary>Reads a segment from its first record to its end or torn tail.</summary>
/// <param name="lastTerm">term of the entry before, 0 when it is not known</param>
internal sealed class SegmentScan(SegmentFile file, ulong lastTerm)
{
    private readonly FileWindow _window = file.Window;

    public ulong NextIndex { get; private set; } = file.Segment.First;

    public ulong LastTerm { get; private set; } = lastTerm;

    /// <summary>End of the last intact record.</summary>
    public long End { get; private set; } = file.RecordsOffset;

    /// <summary>Where the batch of the last intact record began.</summary>
    public long LastBatch { get; private set; } = file.RecordsOffset;

    /// <returns>false if a torn tail follows <see cref="End"/></returns>
    /// <exception cref="LogException">bytes are damaged in a way that no crash explains</exception>
    public bool Read(bool isLast, Action<LogEntry> replay)
    {
        while (End < _window.Length)
        {
            if (TryReadRecord(replay))
                continue;
            if (isLast && TornWrites.IsTornTail(_window, End))
                return false;
            throw Corrupt(isLast
                ? $"the record at index {NextIndex} is damaged, and not by an interrupted write"
                : $"the record at index {NextIndex} is damaged or truncated, and later segments exist");
        }
        return true;
    }

    /// <summary>Reads no further than the index, which is in the segment.</summary>
    public void ReadThrough(ulong index)
    {
        while (NextIndex <= index)
            if (End >= _window.Length || !TryReadRecord(null))
                throw Corrupt($"the record at index {NextIndex} was damaged after it was written");
    }

    private bool TryReadRecord(Action<LogEntry>? replay)
    {
        if (!RecordFormat.TryReadHeader(_window.Peek(End, RecordFormat.HeaderSize), out var header)
            || End + header.RecordSize > _window.Length)
            return false;
        var record = _window.Peek(End, header.RecordSize);
        if (!RecordFormat.BodyIsIntact(record, header))
            return false;
        RequireSequence(header);
        replay?.Invoke(new LogEntry(header.Index, header.Term, header.Kind, Payload(record, header)));
        LastBatch = header.BatchOffset;
        End += header.RecordSize;
        NextIndex++;
        LastTerm = header.Term;
        return true;
    }

    private byte[] Payload(ReadOnlySpan<byte> record, in RecordHeader header) =>
        RecordFormat.Payload(record, header, file.Cipher)
            ?? throw Corrupt($"the record at index {NextIndex} was modified without the encryption key");

    private void RequireSequence(RecordHeader header)
    {
        if (header.Index != NextIndex)
            throw Corrupt($"the record has index {header.Index}, expected {NextIndex}");
        if (header.Term < LastTerm)
            throw Corrupt($"the record's term {header.Term} is lower than the previous term {LastTerm}");
        if (header.BatchOffset < LastBatch || header.BatchOffset > End)
            throw Corrupt($"the record has an invalid batch offset {header.BatchOffset}");
        if (!Enum.IsDefined(header.Kind))
            throw Corrupt($"the record has an unknown kind {(byte)header.Kind}");
    }

    private LogException Corrupt(string problem) => Corruption.At(_window.Path, End, problem);
}
