using Microsoft.Extensions.Logging;

namespace Orchestrator.Manager.LogArchive;

/// <summary>A manager's copy of the log archive. Writes take turns, and readers use snapshots without a lock.</summary>
/// <param name="instance">differs for each start: see <see cref="ArchiveReceipt.Instance"/></param>
internal sealed partial class ArchiveStore(ArchiveDirectory files, string instance, TimeProvider time, ILogger logger)
    : IDisposable
{
    /// <summary>A segment with fewer runs is read quickly enough, and is not compacted.</summary>
    private const int MaxRuns = 128;

    private readonly SemaphoreSlim _writing = new(1);
    private readonly Dictionary<Slot, OpenSegment> _open = [];
    private readonly HashSet<long> _unflushed = [];
    private volatile ArchiveIndex? _published;
    private volatile ArchiveLimits? _limits;
    private volatile string? _failure;
    private volatile bool _isCopied;
    private volatile bool _isOnlyCopy;
    private volatile bool _isTransferring;
    private ArchiveIndex _index = ArchiveIndex.Empty;
    private long _lastNumber;
    private long _written;
    private long _flushed;
    private long? _frozenSize;

    public ArchiveDirectory Files => files;

    public Func<DiskSpace?> ReadDisk { get; init; } = () => files.Disk;

    /// <summary>Null until the cluster's settings are known to be current. Until then, nothing is deleted.</summary>
    public ArchiveLimits? Limits { get => _limits; set => _limits = value; }

    /// <summary>Since its start, this manager has copied what another one had, or has found itself alone.</summary>
    public bool IsCopied { get => _isCopied; set => _isCopied = value; }

    /// <summary>This manager was alone, and no other one has completed a copy from it since.</summary>
    public bool IsOnlyCopy { get => _isOnlyCopy; set => _isOnlyCopy = value; }

    /// <summary>The last batch of a copy from or to this manager has left more to copy.</summary>
    public bool IsTransferring { get => _isTransferring; set => _isTransferring = value; }

    /// <summary>Why the last write failed; null if it succeeded.</summary>
    public string? Failure => _failure;

    /// <summary>Older records expire, except for audit entries.</summary>
    public DateTimeOffset Cutoff => Limits is { } limits ? time.GetUtcNow() - limits.Retention : default;

    /// <exception cref="IOException">the directory cannot be read</exception>
    public async ValueTask<ArchiveIndex> ReadIndexAsync(CancellationToken ct)
    {
        if (_published is null)
            await WriteAsync(() => { }, ct);
        return _published!;
    }

    /// <summary>Stores the blocks, except for those that it has, or has already dropped.</summary>
    /// <param name="areCopies">from another manager. They are old, so they get segments of their own.</param>
    /// <exception cref="IOException">the disk is full or has failed; some blocks may be stored</exception>
    public async Task<ArchiveReceipt> AppendAsync(
        IReadOnlyList<ArchiveBlock> blocks, bool areCopies, CancellationToken ct)
    {
        var receipt = new ArchiveReceipt();
        await WriteAsync(() =>
        {
            foreach (var slot in NewAmong(blocks).GroupBy(block => SlotOf(block, areCopies)))
                Append(slot.Key, slot);
            Displace();
            receipt = new() { Instance = instance, Written = _written, Flushed = Interlocked.Read(ref _flushed) };
        }, ct);
        return receipt;
    }

    /// <summary>Applies the limits, and deletes the lines of removed namespaces.</summary>
    /// <param name="removedUntil">the time up to which a group belonged to a namespace that is gone</param>
    /// <exception cref="IOException">the disk has failed</exception>
    public Task ExpireAsync(Func<ArchiveGroup, DateTimeOffset> removedUntil, CancellationToken ct) => WriteAsync(() =>
    {
        var cutoff = Cutoff;
        foreach (var segment in _index.Segments.Where(segment => IsGone(segment.Group, segment.Newest)))
            Delete(segment);
        var obsolete = _index.Floors.Where(floor => IsGone(floor.Key, floor.Value)).Select(floor => floor.Key).ToList();
        if (obsolete.Count > 0)
            files.SaveFloors(_index = _index with { Floors = _index.Floors.RemoveRange(obsolete) });
        Displace();
        foreach (var (slot, open) in _open.ToList())
            if (_index.Find(slot.Group, open.Number) is not { } segment
                || time.GetUtcNow() - segment.WrittenAt > slot.Period)
                Close(slot);

        bool IsGone(ArchiveGroup group, DateTimeOffset newest) =>
            !group.IsAudit && (newest <= cutoff || newest < removedUntil(group));
    }, ct);

    /// <summary>Makes all earlier writes durable, without holding up later ones. One caller at a time.</summary>
    /// <exception cref="IOException">the disk has failed</exception>
    public async Task FlushAsync(CancellationToken ct)
    {
        long[] segments = [];
        long written = 0;
        await WriteAsync(() =>
        {
            (segments, written) = ([.. _unflushed], _written);
            _unflushed.Clear();
        }, ct);
        if (segments.Length == 0)
            return;
        if (FileErrors.Try(() => files.Flush(segments), e => Fail(e.Message)))
            Interlocked.Exchange(ref _flushed, written);
        else
            await WriteAsync(() => _unflushed.UnionWith(segments), ct);
    }

    public void Dispose() => _writing.Dispose();

    private async Task WriteAsync(Action write, CancellationToken ct)
    {
        using var permit = await _writing.AcquireAsync(ct);
        try
        {
            if (_published is null)
                Load();
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            Fail(e.Message);
            throw new IOException(e.Message, e);
        }
        finally
        {
            if (_published is not null)
                _published = _index;
        }
    }

    private void Load()
    {
        _published = _index = files.Load(path => LogDamaged(logger, path));
        _lastNumber = _index.Segments.Select(segment => segment.Number).DefaultIfEmpty().Max();
        // A daemon that crashed has left its last writes in the page cache only.
        var recent = time.GetUtcNow().AddMinutes(-5);
        _unflushed.UnionWith(_index.Segments.Where(file => file.WrittenAt > recent).Select(file => file.Number));
        _written = _unflushed.Count;
    }

    private void Fail(string cause)
    {
        if (_failure is null)
            LogFailing(logger, cause);
        _failure = cause;
    }

    private List<ArchiveBlock> NewAmong(IReadOnlyList<ArchiveBlock> blocks)
    {
        var (cutoff, held) = (Cutoff, new Dictionary<string, ImmutableArray<ArchiveBlock>>(StringComparer.Ordinal));
        return
        [
            .. blocks.Where(block => ArchiveCopy.IsWanted(block, _index.Floors, cutoff)
                && !RecordSpans.Cover(held.GetOrAdd(block.Source.Id, _ => _index.SpansOf(block.Source)), block)),
        ];
    }

    private Slot SlotOf(ArchiveBlock block, bool isCopy)
    {
        var period = ArchiveRetention.SegmentPeriod(block.Source.Group, Limits ?? ArchiveLimits.Default);
        return new(block.Source.Group, period, block.To.UtcTicks / period.Ticks, isCopy);
    }

    private long SizeLimit => Math.Min((Limits ?? ArchiveLimits.Default).Bytes, _frozenSize ?? long.MaxValue);

    private void Append(Slot slot, IEnumerable<ArchiveBlock> blocks)
    {
        if (ReadDisk() is { } disk && ArchiveRetention.IsFull(disk))
            throw new IOException("the disk is full");
        var maxBytes = ArchiveRetention.SegmentBytes(SizeLimit);
        for (var rest = new Queue<ArchiveBlock>(blocks); rest.Count > 0;)
        {
            var segment = _open.TryGetValue(slot, out var open) ? _index.Find(slot.Group, open.Number) : null;
            if (open is null || segment is null)
            {
                segment = new(++_lastNumber, slot.Group);
                _open[slot] = open = new(segment.Number);
            }
            List<ArchiveBlock> run = [];
            for (var length = segment.Length; rest.Count > 0 && (run.Count == 0 || length < maxBytes);)
            {
                run.Add(rest.Dequeue());
                length += run[^1].Data.Length;
            }
            Write(slot, segment, run);
            if (++open.Runs >= MaxRuns && _index.Find(slot.Group, open.Number)!.Length >= 1.5 * open.CompactedBytes)
                Compact(slot, open);
            if (_index.Find(slot.Group, open.Number)!.Length >= maxBytes)
                Close(slot);
        }
        if (_failure is not null)
            LogRecovered(logger);
        _failure = null;
    }

    private void Write(Slot slot, ArchiveSegment segment, List<ArchiveBlock> run)
    {
        try
        {
            var length = files.Append(segment, run);
            _index = _index.With(segment.With(run) with { Length = length, WrittenAt = time.GetUtcNow() });
            _unflushed.Add(segment.Number);
            _written++;
        }
        catch (FileNotFoundException)
        {
            // Somebody has deleted the file. The other managers still have its records.
            _index = _index.Without(segment);
            _open.Remove(slot);
            throw;
        }
        catch (IOException) when (segment.Length == 0)
        {
            files.Delete(segment);
            throw;
        }
    }

    private void Close(Slot slot)
    {
        if (_open.Remove(slot, out var open) && open.Runs >= MaxRuns / 4)
            Compact(slot, open);
    }

    /// <summary>After a failure, the file may have either length, so nothing more is appended to it.</summary>
    private void Compact(Slot slot, OpenSegment open)
    {
        if (_index.Find(slot.Group, open.Number) is not { } segment)
            return;
        if (!FileErrors.Try(() => _index = _index.With(segment with { Length = files.Compact(segment) })))
            _open.Remove(slot);
        (open.Runs, open.CompactedBytes) = (1, _index.Find(slot.Group, open.Number)!.Length);
    }

    private void Displace()
    {
        _frozenSize = ArchiveRetention.FrozenSize(_index, ReadDisk(), _frozenSize);
        var floors = _index.Floors;
        while (Limits is not null && ArchiveRetention.NextDisplaced(_index, SizeLimit) is { } segment)
        {
            Delete(segment);
            if (segment.Newest > _index.Floors.GetValueOrDefault(segment.Group))
                _index = _index with { Floors = _index.Floors.SetItem(segment.Group, segment.Newest) };
        }
        if (_index.Floors != floors)
            files.SaveFloors(_index);
    }

    private void Delete(ArchiveSegment segment)
    {
        files.Delete(segment);
        _index = _index.Without(segment);
    }

    [LoggerMessage(LogLevel.Warning, "{Path} was damaged, so its last lines are copied again from nodes and managers")]
    private static partial void LogDamaged(ILogger logger, string path);

    [LoggerMessage(LogLevel.Warning, "cannot write the log archive, so nodes keep their lines for now: {Error}")]
    private static partial void LogFailing(ILogger logger, string error);

    [LoggerMessage(LogLevel.Information, "the log archive is written again")]
    private static partial void LogRecovered(ILogger logger);

    /// <summary>The blocks that may share a segment.</summary>
    /// <param name="Window">the number of whole periods before the blocks' time</param>
    private readonly record struct Slot(ArchiveGroup Group, TimeSpan Period, long Window, bool IsCopy);

    private sealed class OpenSegment(long number)
    {
        public long Number => number;

        public int Runs { get; set; }

        /// <summary>The next compaction waits until the file has grown by half, which bounds the rewriting.</summary>
        public long CompactedBytes { get; set; }
    }
}
