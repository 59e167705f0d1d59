namespace Orchestrator.Manager.Streams;

/// <summary>Remembers the last line of each container's streams, so that a log can be continued from its node without
/// repeating or losing a line. A pass is one such read. Pure.</summary>
internal sealed class LogMarks
{
    /// <summary>How far the timestamps of stdout and stderr may be out of order.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(TaskId Task, string Container), Marks> _containers = [];
    private LogOptions _pass = new();

    public long NewLines { get; private set; }

    /// <summary>Records that the lines up to these are known.</summary>
    /// <param name="container">empty for the main container</param>
    public void Advance(TaskId task, string container, LogMark? stdout, LogMark? stderr)
    {
        if (stdout is null && stderr is null)
            return;
        var marks = _containers.GetOrAdd((task, container), _ => new());
        marks.Stdout.Advance(stdout?.Time ?? default, stdout?.Number ?? 0);
        marks.Stderr.Advance(stderr?.Time ?? default, stderr?.Number ?? 0);
    }

    /// <returns>the options, with a point shortly before each known container's last line</returns>
    public LogOptions BeginPass(LogOptions options)
    {
        foreach (var marks in _containers.Values)
            (marks.IsUnread, marks.Stdout, marks.Stderr) = (true, marks.Stdout.Rewound(), marks.Stderr.Rewound());
        var points = _containers.Select(known => new LogResumePoint
        {
            TaskId = known.Key.Task, Container = known.Key.Container, Since = known.Value.Newest - Skew,
        });
        var others = options.ResumePoints.Where(point => !_containers.ContainsKey((point.TaskId, point.Container)));
        return _pass = options with { ResumePoints = [.. points, .. others] };
    }

    /// <param name="followsGap">the node no longer has the last known line, and perhaps later ones</param>
    /// <returns>false for a line that is known</returns>
    public bool IsNew(LogLine line, out bool followsGap)
    {
        followsGap = false;
        if (line.Stream == LogStream.System)
            return true;
        if (!_containers.TryGetValue((line.TaskId, line.Container), out var marks))
            _containers[(line.TaskId, line.Container)] = marks = new();
        if (marks.IsUnread)
        {
            marks.IsUnread = false;
            // Only a pass that has requested the last known line can miss it.
            followsGap = _pass is { Tail: < 0, Stdout: true, Stderr: true } && marks.Newest != default
                && !(_pass.Since > marks.Newest) && line.Timestamp > marks.Newest;
            if (_pass.Tail >= 0) // the lines before the tail must not appear in a later pass
                (line.Stream == LogStream.Stdout ? marks.Stderr : marks.Stdout).Advance(line.Timestamp, 0);
        }
        var isNew = (line.Stream == LogStream.Stdout ? marks.Stdout : marks.Stderr).IsNew(line.Timestamp);
        NewLines += isNew ? 1 : 0;
        return isNew;
    }

    public static LogLine GapBefore(LogLine line) => LogLine.Notice(
        line.TaskId, "lines may be missing: the log was rotated before it was read", line.Timestamp) with
    {
        IsWarning = true,
    };

    private sealed class Marks
    {
        public StreamMark Stdout { get; set; } = new();

        public StreamMark Stderr { get; set; } = new();

        public bool IsUnread { get; set; } = true;

        public DateTimeOffset Newest => Stdout.Known.Time > Stderr.Known.Time ? Stdout.Known.Time : Stderr.Known.Time;
    }

    private sealed class StreamMark
    {
        private (DateTimeOffset Time, int Number) _current;

        /// <summary>Once the pass is beyond the known line, even earlier times are new: the clock was set back.
        /// </summary>
        private bool _isBeyond;

        public (DateTimeOffset Time, int Number) Known { get; private set; }

        public StreamMark Rewound() => new() { Known = Known };

        public void Advance(DateTimeOffset time, int number)
        {
            if ((time, number).CompareTo(Known) > 0)
                Known = (time, number);
        }

        public bool IsNew(DateTimeOffset time)
        {
            _current = (time, time == _current.Time ? _current.Number + 1 : 1);
            _isBeyond = _isBeyond || _current.CompareTo(Known) > 0;
            if (_isBeyond)
                Known = _current;
            return _isBeyond;
        }
    }
}
