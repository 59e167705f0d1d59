using System.Runtime.CompilerServices;
using Orchestrator.Core.LogArchive;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Selects records. Gaps are selected by their source and time only.</summary>
/// <param name="Groups">their segments are read</param>
internal sealed record ArchiveQuery(IReadOnlyCollection<ArchiveGroup> Groups)
{
    /// <summary>The lowest wanted number of a source; null to skip the source. The result may change while reading,
    /// which lets the caller stop reading single sources.</summary>
    public Func<ArchiveSource, long?> StartOf { get; init; } = _ => 0;

    /// <summary>Inclusive, like <see cref="Until"/>.</summary>
    public DateTimeOffset? Since { get; init; }

    public DateTimeOffset? Until { get; init; }

    public bool IsNewestFirst { get; init; }

    /// <summary>Bytes that each wanted record contains. Most blocks can then be skipped without decoding.</summary>
    public ReadOnlyMemory<byte> Required { get; init; }

    /// <summary>Not applied to blocks with <see cref="ArchiveBlock.HasChunks"/>, so the caller must filter too.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, bool>? Matches { get; init; }

    public bool Overlaps(DateTimeOffset from, DateTimeOffset to) => !(to < Since) && !(from > Until);
}

internal readonly record struct FoundRecord(ArchiveSource Source, ArchiveRecord Record);

/// <summary>Merges the sources of one query by time. Each record appears once, and a source's records keep their order.
/// A segment is opened, and a block is decoded, only when the merge reaches its time.</summary>
/// <remarks>Records that cannot be read appear as a gap. Call <see cref="ReadAsync"/> only once.</remarks>
internal sealed class ArchiveReader(ArchiveIndex index, ArchiveDirectory files, ArchiveQuery query)
{
    /// <summary>A search occupies its thread for this many segments or blocks at most.</summary>
    private const int StepsPerYield = 16;

    private readonly PriorityQueue<object, Position> _heap = new();
    private readonly Dictionary<string, Cursor> _cursors = new(StringComparer.Ordinal);
    private readonly Dictionary<ArchiveFile, int> _unreadBlocks = [];
    private readonly int _direction = query.IsNewestFirst ? -1 : 1;

    public async IAsyncEnumerable<FoundRecord> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        foreach (var segment in query.Groups.SelectMany(index.SegmentsOf))
            if (query.Overlaps(segment.From, segment.To))
                _heap.Enqueue(segment, PositionOf(segment.From, segment.To, rank: 0, segment.Number));
        try
        {
            for (var steps = 0; _heap.TryDequeue(out var next, out _);)
            {
                if (next is Cursor cursor && cursor.Records.TryDequeue(out var record))
                {
                    yield return new(cursor.Source, record);
                    Schedule(cursor);
                    continue;
                }
                if (next is ArchiveSegment segment)
                    Open(segment);
                else if (next is Pending block)
                    Enqueue(block);
                else
                    DecodeNext((Cursor)next);
                if (++steps % StepsPerYield == 0)
                    await Task.Yield();
                ct.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            foreach (var file in _unreadBlocks.Keys)
                file.Dispose();
        }
    }

    private Position PositionOf(DateTimeOffset from, DateTimeOffset to, int rank, long number) =>
        new(_direction * (query.IsNewestFirst ? to : from).UtcTicks, rank, _direction * number);

    private bool IsWanted(ArchiveBlock block) =>
        query.Overlaps(block.From, block.To) && block.End > query.StartOf(block.Source);

    private void Open(ArchiveSegment segment)
    {
        List<ArchiveBlock> wanted = [.. segment.Spans.Values.SelectMany(spans => spans).Where(IsWanted)];
        if (wanted.Count == 0)
            return;
        var file = FileErrors.OrElse<ArchiveFile?>(() => files.Open(segment), null);
        var stored = file is null ? [] : FileErrors.OrElse(file.ReadIndex, []);
        // The file may have grown since the snapshot.
        List<Pending> blocks =
        [
            .. from block in stored
               let end = segment.Spans.GetValueOrDefault(block.Header.Source.Id, []) is [.., var last] ? last.End : 0
               where block.Header.First < end && IsWanted(block.Header)
               select new Pending(block.Header, end, file, block),
        ];
        if (blocks.Count > 0)
            _unreadBlocks[file!] = blocks.Count;
        else
            file?.Dispose();
        if (stored.Sum(block => block.Header.End - block.Header.First) < segment.Extent)
            blocks.AddRange(wanted.Select(span => new Pending(span, span.End, null, null)));
        foreach (var block in blocks)
            _heap.Enqueue(block, PositionOf(block.Header.From, block.Header.To, rank: 1, block.Header.First));
    }

    /// <summary>The block waits for the earlier ones of its source, because the times of a task's two streams may be
    /// slightly out of order.</summary>
    private void Enqueue(Pending block)
    {
        var source = block.Header.Source;
        if (!_cursors.TryGetValue(source.Id, out var cursor))
            _cursors[source.Id] = cursor = new(source);
        var isIdle = cursor.Blocks.Count == 0 && cursor.Records.Count == 0;
        cursor.Blocks.Enqueue(block, _direction * block.Header.First);
        if (isIdle)
            Schedule(cursor);
    }

    private void Schedule(Cursor cursor)
    {
        if (cursor.Records.TryPeek(out var record))
            _heap.Enqueue(cursor, PositionOf(record.Time, record.Time, rank: 2, record.Number));
        else if (cursor.Blocks.TryPeek(out var block, out _))
            _heap.Enqueue(cursor, PositionOf(block.Header.From, block.Header.To, rank: 2, block.Header.First));
        else
            cursor.Records.TrimExcess();
    }

    private void DecodeNext(Cursor cursor)
    {
        var block = cursor.Blocks.Dequeue();
        var header = block.Header;
        if (query.StartOf(cursor.Source) is { } start && !RecordSpans.Cover(cursor.Read, header))
        {
            var records = Decode(block);
            if (records is null)
                cursor.Records.Enqueue(ArchiveRecord.Gap(
                    header.First, header.From, header.To, "lines are missing: their file was damaged or deleted"u8));
            else
                Take(cursor, block, records, start);
        }
        if (block.Opened is { } file && --_unreadBlocks[file] == 0)
        {
            _unreadBlocks.Remove(file);
            file.Dispose();
        }
        Schedule(cursor);
    }

    private void Take(Cursor cursor, Pending block, List<ArchiveRecord> records, long start)
    {
        var (header, matches) = (block.Header, block.Header.HasChunks ? null : query.Matches);
        // Managers compact at different times, so a copied block may overlap others.
        ArchiveBlock[] overlaps = [.. cursor.Read.Where(span => span.First < header.End && header.First < span.End)];
        if (query.IsNewestFirst)
            records.Reverse();
        foreach (var record in records)
            if (record.Number >= start && record.Number < block.End && record.Kind != RecordKind.End
                && query.Overlaps(record.From, record.Time) && !Contain(overlaps, record.Number)
                && (record.Kind == RecordKind.Gap || matches?.Invoke(record.Content) != false))
                cursor.Records.Enqueue(record);
        cursor.Read = RecordSpans.Join(cursor.Read.Append(header with { End = Math.Min(header.End, block.End) }));
    }

    private static bool Contain(ArchiveBlock[] spans, long number)
    {
        foreach (var span in spans)
            if (span.First <= number && number < span.End)
                return true;
        return false;
    }

    private List<ArchiveRecord>? Decode(Pending pending)
    {
        try
        {
            return pending.Opened?.ReadBlock(pending.Stored!) is { } block
                ? ArchiveCodec.Decode(block, block.HasChunks || block.HasGaps ? default : query.Required.Span)
                : null;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;
        }
    }

    /// <param name="Rank">at equal times, segments come before blocks, and blocks before records</param>
    private readonly record struct Position(long Ticks, int Rank, long Number) : IComparable<Position>
    {
        public int CompareTo(Position other) =>
            (Ticks, Rank, Number).CompareTo((other.Ticks, other.Rank, other.Number));
    }

    /// <param name="End">where the source ended in the segment at the time of the snapshot</param>
    /// <param name="Opened">null if the records cannot be read</param>
    private sealed record Pending(ArchiveBlock Header, long End, ArchiveFile? Opened, StoredBlock? Stored);

    /// <summary>It is in the heap while it has a record or a block.</summary>
    private sealed class Cursor(ArchiveSource source)
    {
        public ArchiveSource Source => source;

        public Queue<ArchiveRecord> Records { get; } = new();

        public PriorityQueue<Pending, long> Blocks { get; } = new();

        /// <summary>The spans that were decoded.</summary>
        public ImmutableArray<ArchiveBlock> Read { get; set; } = [];
    }
}
