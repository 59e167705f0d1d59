using Orchestrator.Core.LogArchive;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Numbers the records of a node's sources, and collects them as the blocks of the next batch. Pure.</summary>
internal sealed class BatchBuilder(IEnumerable<SpooledSource> saved)
{
    /// <summary>Compressed.</summary>
    private const int TargetBytes = 512 * 1024;

    /// <summary>Bounds the sources with an unfinished block, and so the size of a batch.</summary>
    private const int MaxRawBytes = 16 * 1024 * 1024;

    private readonly Dictionary<string, Writer> _writers =
        saved.ToDictionary(source => source.Cursor.Id, source => new Writer(source), StringComparer.Ordinal);

    private readonly List<ArchiveBlock> _blocks = [];
    private long _bytes;
    private long _rawBytes;

    /// <summary>Whether there are records or positions to save.</summary>
    public bool HasChanged { get; private set; }

    public bool IsFull => _bytes >= TargetBytes || _rawBytes >= MaxRawBytes;

    /// <param name="entry">of a container's log; its cursor has a source</param>
    public void Add(SinkEntry entry)
    {
        var (cursor, line) = entry;
        if (!_writers.TryGetValue(cursor.Id, out var writer))
            _writers[cursor.Id] = writer = new(new() { Cursor = cursor });
        (writer.Cursor, HasChanged) = (cursor, true);
        if (line is { Stream: LogStream.System })
            Add(writer, ArchiveRecord.Gap(0, writer.LastTime ?? line.Timestamp, line.Timestamp, line.Text.Span));
        else if (line is not null)
        {
            writer.Note(line, cursor.Position!);
            var kind = line.Stream == LogStream.Stdout ? RecordKind.Stdout : RecordKind.Stderr;
            Add(writer, new(0, line.Timestamp, kind, line.Text));
        }
        else if (entry.IsContainerRemoved)
            Remove(writer);
        else if (cursor.IsComplete && writer.LastTime is { } last)
            Add(writer, new(0, last, RecordKind.End, default));
    }

    /// <summary>Adds a record of a file, such as a request. Its number is replaced.</summary>
    /// <param name="key">identifies the source on this node</param>
    public void Add(string key, Func<ArchiveSource> describe, ArchiveRecord record)
    {
        if (!_writers.TryGetValue(key, out var writer))
            _writers[key] = writer = new(new() { Cursor = new() { Id = key, Archived = describe() } });
        HasChanged = true;
        Add(writer, record);
    }

    /// <summary>Forgets the sources of files that have had no record since that time. Later ones get a new source.
    /// </summary>
    public void ForgetIdle(DateTimeOffset since)
    {
        foreach (var writer in _writers.Values.Where(one => one.Cursor.TaskId.Length == 0 && one.LastTime < since))
            Remove(writer);
    }

    /// <summary>Ends the batch.</summary>
    public (ImmutableArray<ArchiveBlock> Blocks, ImmutableArray<SpooledSource> Sources) Take()
    {
        foreach (var writer in _writers.Values)
            EndBlock(writer);
        ImmutableArray<ArchiveBlock> blocks = [.. _blocks];
        _blocks.Clear();
        (_bytes, _rawBytes, HasChanged) = (0, 0, false);
        return (blocks, [.. _writers.Values.Select(writer => writer.Saved)]);
    }

    private void Remove(Writer writer)
    {
        EndBlock(writer);
        _writers.Remove(writer.Cursor.Id);
    }

    private void Add(Writer writer, ArchiveRecord record)
    {
        _rawBytes += record.Content.Length;
        if (writer.Add(record).IsFull)
            EndBlock(writer);
    }

    private void EndBlock(Writer writer)
    {
        if (writer.EndBlock() is not { } block)
            return;
        _blocks.Add(block);
        _bytes += block.Data.Length;
    }

    private sealed class Writer(SpooledSource saved)
    {
        private ArchiveBlock? _last = saved.Last;
        private BlockBuilder? _block;
        private long _next = saved.Last?.End ?? 0;
        private DateTimeOffset? _begin = saved.Last?.Begin;
        private SinkPosition? _stdout;
        private SinkPosition? _stderr;
        private bool _hasChunks;

        /// <summary>A bit for each stream whose line is unfinished.</summary>
        private int _unfinished;

        public SinkCursor Cursor { get; set; } = saved.Cursor;

        public DateTimeOffset? LastTime { get; private set; } = saved.Last?.To;

        public SpooledSource Saved => new() { Cursor = Cursor, Last = _last };

        public void Note(LogLine line, SinkPosition position)
        {
            (line.Stream == LogStream.Stdout ? ref _stdout : ref _stderr) = position;
            var bit = 1 << (int)line.Stream;
            var isUnfinished = line.Text.Length >= CharacterJoiner.PieceBytes && line.Text.Span[^1] != '\n';
            _hasChunks |= isUnfinished || (_unfinished & bit) != 0;
            _unfinished = isUnfinished ? _unfinished | bit : _unfinished & ~bit;
        }

        public BlockBuilder Add(ArchiveRecord record)
        {
            _block ??= new(_next);
            _block.Add(record with { Number = _next++ });
            (_begin, LastTime) = (_begin ?? record.Time, record.Time);
            return _block;
        }

        public ArchiveBlock? EndBlock()
        {
            var block = _block?.Build(new()
            {
                Source = Cursor.Archived!, Begin = _begin!.Value, IsComplete = Cursor.IsComplete,
                Stdout = MarkOf(_stdout) ?? _last?.Stdout, Stderr = MarkOf(_stderr) ?? _last?.Stderr,
                HasChunks = _hasChunks,
            });
            if (block is not null)
                (_last, _block, _hasChunks) = (block with { Source = new(), Data = default }, null, false);
            return block;
        }

        private static LogMark? MarkOf(SinkPosition? position) =>
            position is null ? null : new() { Time = position.Time, Number = position.Number };
    }
}
