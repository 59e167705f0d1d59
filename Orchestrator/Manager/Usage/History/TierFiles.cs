using System.Globalization;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>The segment files that store the usage history at one resolution. Each file holds the samples of a fixed
/// time span. Times are Unix seconds. Safe for one writer and many readers.</summary>
internal sealed class TierFiles(string directory, HistoryTier tier) : IDisposable
{
    private readonly string _prefix = string.Create(CultureInfo.InvariantCulture, $"v1-{tier.Step}s-");
    private volatile ImmutableDictionary<long, HistorySegment> _segments =
        ImmutableDictionary<long, HistorySegment>.Empty;

    public IEnumerable<long> FrameStarts => _segments.Values.SelectMany(segment => segment.FrameStarts);

    public HistorySegment? SegmentWith(long start) =>
        _segments.TryGetValue(HistoryTier.Floor(start, tier.SegmentSpan), out var segment) && segment.Has(start)
            ? segment
            : null;

    /// <summary>The start times of the segments on disk.</summary>
    public IEnumerable<long> List()
    {
        if (!Directory.Exists(directory))
            yield break;
        foreach (var path in Directory.GetFiles(directory, _prefix + "*"))
            if (long.TryParse(
                    Path.GetFileName(path)[_prefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture,
                    out var start)
                && start % tier.SegmentSpan == 0)
                yield return start;
    }

    public HistorySegment Open(long time)
    {
        var start = HistoryTier.Floor(time, tier.SegmentSpan);
        if (_segments.TryGetValue(start, out var segment))
            return segment;
        Directory.CreateDirectory(directory, DurableFile.OwnerOnlyDirectory);
        segment = HistorySegment.Open(
            Path.Combine(directory, _prefix + start.ToString(CultureInfo.InvariantCulture)), tier, start);
        _segments = _segments.Add(start, segment);
        return segment;
    }

    /// <summary>Deletes the segments farthest from the middle of the retention period, down to the limit.</summary>
    /// <remarks>Expiry by age would delete everything when the clock jumps ahead.</remarks>
    public void Trim(long now)
    {
        while (_segments.Count > tier.MaxSegments)
        {
            var farthest = _segments.Values.MaxBy(segment =>
                Math.Abs(now - (tier.Retention / 2) - (segment.Start + (tier.SegmentSpan / 2))))!;
            File.Delete(farthest.FilePath);
            _segments = _segments.Remove(farthest.Start);
            farthest.Dispose();
        }
    }

    public void Dispose()
    {
        foreach (var segment in _segments.Values)
            segment.Dispose();
    }
}
