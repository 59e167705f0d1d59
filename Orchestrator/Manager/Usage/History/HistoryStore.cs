using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>
/// This manager's usage time series, stored in segment files at several resolutions (tiers). A frame is the unit of
/// storage: one row per service and node for one time step. <c>start</c> is always the step's start in Unix seconds.
/// Thread-safe; readers do not wait for writers. A disk error is logged and leaves a gap, but is not thrown.
/// </summary>
internal sealed partial class HistoryStore(string directory, TimeProvider time, ILogger logger)
    : IUsageTimelines, IDisposable
{
    /// <summary>Frames of the finest tier up to this size are written once a minute, to spare flash storage.</summary>
    private const int MaxBufferedRows = 256;

    private const int MaxBufferedFrames = 6;

    /// <summary>Twice the default of <c>--min-free-disk</c>, so that the history never causes disk pressure.</summary>
    private static readonly FreeSpaceThreshold MinFreeSpace = new(10, 2L << 30);

    private readonly Lazy<Dictionary<int, TierFiles>> _filesByStep = new(() => Load(directory, logger));
    private readonly Lock _writing = new();
    private volatile ImmutableDictionary<long, HistoryRow[]> _buffered = ImmutableDictionary<long, HistoryRow[]>.Empty;
    private volatile bool _isFailing;
    private volatile bool _isDisposed;

    public Func<string, DiskSpace?> MeasureDisk { private get; init; } = DiskSpace.Of;

    /// <summary>False while the last write has failed, or was skipped for lack of space.</summary>
    public bool IsWritable => !_isFailing;

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    public bool Has(HistoryTier tier, long start) =>
        Buffered(tier, start) is not null || _filesByStep.Value[tier.Step].SegmentWith(start) is not null;

    /// <summary>Unordered. A frame that is being written may appear twice.</summary>
    public IEnumerable<long> FrameStarts(HistoryTier tier) =>
        (tier == HistoryTier.Finest ? _buffered.Keys : []).Concat(_filesByStep.Value[tier.Step].FrameStarts);

    /// <summary>Stores a frame, unless one with that start exists.</summary>
    /// <param name="rows">sorted by key; their checksums are set in place</param>
    public void Append(HistoryTier tier, long start, Span<HistoryRow> rows)
    {
        for (var i = 0; i < rows.Length; i++)
            rows[i] = rows[i].WithChecksum(start);
        lock (_writing)
        {
            if (_isDisposed || rows.IsEmpty || start < 0 || Has(tier, start))
                return;
            if (tier == HistoryTier.Finest && rows.Length <= MaxBufferedRows && _buffered.Count < MaxBufferedFrames)
            {
                _buffered = _buffered.Add(start, rows.ToArray());
                return;
            }
            WriteBuffered();
            Write(tier, start, rows);
        }
    }

    /// <summary>Replaces the list's content with the frame's rows. Drops rows with a wrong checksum.</summary>
    public void ReadFrame(HistoryTier tier, long start, List<HistoryRow> rows)
    {
        rows.Clear();
        try
        {
            if (Buffered(tier, start) is { } buffered)
                rows.AddRange(buffered);
            else
                _filesByStep.Value[tier.Step].SegmentWith(start)?.Read(start, rows);
            rows.RemoveAll(row => !row.IsIntact(start));
        }
        catch (Exception e) when (IsDiskError(e))
        {
            LogUnreadable(logger, e.Message);
            rows.Clear();
        }
    }

    public UsageSeries Read(
        ServiceId service, UsageMetric metric, DateTimeOffset from, DateTimeOffset until, TimeSpan step)
    {
        var seconds = (int)step.TotalSeconds;
        var end = HistoryTier.Floor(Math.Min(until.ToUnixTimeSeconds(), Now), seconds);
        var timeline = ReadTimeline(HistoryRow.KeyOf(service), from.ToUnixTimeSeconds(), end, seconds);
        return new(DateTimeOffset.FromUnixTimeSeconds(timeline.Start), step, [.. timeline.ValuesOf(metric)]);
    }

    public UsageTimeline ReadTimeline(ulong key, long from, long until, int step)
    {
        var tier = HistoryTier.All.Last(tier => step % tier.Step == 0);
        var first = HistoryTier.Floor(from, step);
        var (rows, rowsInStep) = (ImmutableArray.CreateBuilder<HistoryRow?>(), new List<HistoryRow>());
        var (searchHint, now) = (0, Now); // a key has about the same row index in adjacent frames
        for (var start = first; start < until; start += step)
        {
            rowsInStep.Clear();
            Collect(tier, start, start + step);
            rows.Add(rowsInStep.Count == 0 ? null : HistoryRow.Merge(CollectionsMarshal.AsSpan(rowsInStep)));
        }
        return new(first, step, rows.DrainToImmutable());

        // The newest steps are not downsampled yet, so a missing frame is read from a finer tier.
        void Collect(HistoryTier source, long begin, long end)
        {
            for (var start = begin; start < end; start += source.Step)
            {
                if (Has(source, start))
                {
                    if (Find(source, start, key, ref searchHint) is { } row)
                        rowsInStep.Add(row);
                }
                else if (source.Finer is { } finer && now - start < finer.Retention + source.Step) // still retained
                    Collect(finer, start, start + source.Step);
            }
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        // A writer on a hung disk must not delay the shutdown.
        if (_writing.TryEnter())
            try
            {
                WriteBuffered();
            }
            finally
            {
                _writing.Exit();
            }
        if (_filesByStep.IsValueCreated)
            foreach (var files in _filesByStep.Value.Values)
                files.Dispose();
    }

    /// <remarks>A segment may be deleted during a read. .NET reports a file size limit as an argument error.</remarks>
    private static bool IsDiskError(Exception e) =>
        e is IOException or UnauthorizedAccessException or ObjectDisposedException or ArgumentOutOfRangeException;

    private HistoryRow[]? Buffered(HistoryTier tier, long start) =>
        tier == HistoryTier.Finest ? _buffered.GetValueOrDefault(start) : null;

    private HistoryRow? Find(HistoryTier tier, long start, ulong key, ref int searchHint)
    {
        if (Buffered(tier, start) is { } rows)
        {
            var index = Array.FindIndex(rows, row => row.Key == key);
            return index >= 0 ? rows[index] : null;
        }
        try
        {
            return _filesByStep.Value[tier.Step].SegmentWith(start)?.Find(start, key, ref searchHint);
        }
        catch (Exception e) when (IsDiskError(e))
        {
            LogUnreadable(logger, e.Message);
            return null;
        }
    }

    private void WriteBuffered()
    {
        foreach (var (start, rows) in _buffered)
            Write(HistoryTier.Finest, start, rows);
        _buffered = _buffered.Clear();
    }

    private void Write(HistoryTier tier, long start, ReadOnlySpan<HistoryRow> rows)
    {
        try
        {
            if (MeasureDisk(Path.GetDirectoryName(directory)!) is { } disk
                && disk.FreeBytes < MinFreeSpace.BytesOf(disk.TotalBytes))
                throw new IOException($"only {Amounts.OfBytes(disk.FreeBytes)} of disk space is free");
            var files = _filesByStep.Value[tier.Step];
            files.Open(start).Append(start, rows);
            files.Trim(Now);
            if (_isFailing)
                LogResumed(logger);
            _isFailing = false;
        }
        catch (Exception e) when (IsDiskError(e))
        {
            if (!_isFailing)
                LogPaused(logger, directory, e.Message);
            _isFailing = true;
        }
    }

    private static Dictionary<int, TierFiles> Load(string directory, ILogger logger)
    {
        var tiers = HistoryTier.All.ToDictionary(tier => tier.Step, tier => new TierFiles(directory, tier));
        foreach (var files in tiers.Values)
            Try(() =>
            {
                foreach (var start in files.List())
                    Try(() => files.Open(start));
            });
        return tiers;

        void Try(Action open)
        {
            try
            {
                open();
            }
            catch (Exception e) when (IsDiskError(e))
            {
                LogSkipped(logger, e.Message);
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "the usage history in {Directory} cannot be written, and will have a gap: {Why}")]
    private static partial void LogPaused(ILogger logger, string directory, string why);

    [LoggerMessage(LogLevel.Information, "the usage history is written again")]
    private static partial void LogResumed(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "a part of the usage history cannot be opened: {Why}")]
    private static partial void LogSkipped(ILogger logger, string why);

    [LoggerMessage(LogLevel.Debug, "a frame of the usage history cannot be read: {Why}")]
    private static partial void LogUnreadable(ILogger logger, string why);
}
