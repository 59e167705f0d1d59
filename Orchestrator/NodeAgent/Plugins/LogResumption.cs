namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Numbers the lines of one reading of a log, and skips those up to a position. Pure.</summary>
/// <param name="from">null to start at the oldest line</param>
internal sealed class LogResumption(SinkPosition? from)
{
    /// <summary>How far the times of stdout and stderr may be out of order.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(1);

    private readonly SinkPosition?[] _last = new SinkPosition?[(int)LogStream.System + 1];
    private bool _isFirst = true;

    /// <summary>Early enough to see the position's own line again, which shows that nothing was lost.</summary>
    public DateTimeOffset? Since => from?.Time - Skew;

    public bool IsSeeking { get; private set; } = from is { Number: > 0 };

    /// <param name="followsGap">the position's line has been rotated away, and perhaps later ones</param>
    /// <returns>the line's position; null if the line is not after <c>from</c></returns>
    public SinkPosition? Take(LogLine line, out bool followsGap)
    {
        ref var last = ref _last[(int)line.Stream];
        last = new SinkPosition
        {
            Time = line.Timestamp, Stream = line.Stream, Number = last?.Time == line.Timestamp ? last.Number + 1 : 1,
        };
        followsGap = _isFirst && line.Timestamp > from?.Time;
        _isFirst = false;
        if (!IsSeeking)
            return last;
        var isPast = followsGap || line.Timestamp > (line.Stream == from!.Stream ? from.Time : from.Time + Skew);
        // The log can also be rotated during the search, or between the position and a line of the other stream.
        followsGap = isPast;
        IsSeeking = !isPast && last != from;
        return isPast ? last : null;
    }
}
