namespace Orchestrator.NodeAgent.Plugins;

/// <summary>
/// Resumes a log after a saved position. Runtimes have no offsets, so a position is a timestamp, a stream, and a number
/// among that stream's lines with this timestamp. The log is reread from slightly earlier, and lines are skipped until
/// the saved line appears. If a later line appears first, the saved one was rotated away, which is a gap. Pure.
/// </summary>
/// <param name="from">the saved position; null to start at the oldest line</param>
internal sealed class LogResumption(SinkPosition? from)
{
    /// <summary>How far the timestamps of stdout and stderr may be out of order.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(1);

    private readonly SinkPosition?[] _lastByStream = new SinkPosition?[(int)LogStream.System + 1];
    private bool _isFirst = true;

    /// <summary>Where to start reading: early enough to see the saved line again.</summary>
    public DateTimeOffset? Since => from?.Time - Skew;

    public bool IsSeeking { get; private set; } = from is { Number: > 0 }; // 0 is before the first line

    /// <param name="followsGap">the saved line has been rotated away, and perhaps later ones</param>
    /// <returns>the line's position; null if the line is not after <c>from</c></returns>
    public SinkPosition? PositionIfNew(LogLine line, out bool followsGap)
    {
        var position = NextPosition(line);
        var startsAfterSaved = _isFirst && line.Timestamp > from?.Time;
        _isFirst = false;
        if (!IsSeeking)
        {
            followsGap = startsAfterSaved;
            return position;
        }
        // A later line shows that the saved one was rotated away. The two streams may be out of order, so a line of
        // the other stream shows that only if it is later by more than the skew.
        var skipUntil = line.Stream == from!.Stream ? from.Time : from.Time + Skew;
        followsGap = startsAfterSaved || line.Timestamp > skipUntil;
        IsSeeking = !followsGap && position != from;
        return followsGap ? position : null;
    }

    private SinkPosition NextPosition(LogLine line)
    {
        var previous = _lastByStream[(int)line.Stream];
        var number = previous is not null && previous.Time == line.Timestamp ? previous.Number + 1 : 1;
        var position = new SinkPosition { Time = line.Timestamp, Stream = line.Stream, Number = number };
        _lastByStream[(int)line.Stream] = position;
        return position;
    }
}
