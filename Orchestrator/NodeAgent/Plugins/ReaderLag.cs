namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Detects that a full queue has made a log reader fall behind. Create it when the log is opened.</summary>
internal sealed class ReaderLag(TimeProvider clock)
{
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(1);

    /// <summary>No log file is filled in less time.</summary>
    private static readonly TimeSpan MinSkippedTime = TimeSpan.FromMilliseconds(5);

    private (DateTimeOffset WrittenAt, TimeSpan Lag)? _last;
    private TimeSpan _blockedTime;
    private TimeSpan? _timeToFirstLine;

    public DateTimeOffset OpenedAt { get; } = clock.GetUtcNow();

    /// <summary>Opening scans the whole log. Allowing for that time avoids constant reopening of a large log.</summary>
    public bool IsLagging => _blockedTime > MaxLag + (_timeToFirstLine ?? TimeSpan.Zero);

    /// <summary>Whether a rotation may have hidden a file before this line: the previous line was read so late that
    /// the stream could have been in its file until this one was written. A pause of the task alone is not suspect.
    /// </summary>
    public bool MayFollowSkippedFile(DateTimeOffset writtenAt) => _last is { } last
        && writtenAt - last.WrittenAt is var pause && pause >= MinSkippedTime && last.Lag >= pause / 2;

    public void RecordLineRead() => _timeToFirstLine ??= clock.GetUtcNow() - OpenedAt;

    public void RecordLineQueued(DateTimeOffset writtenAt, TimeSpan waitedForQueue)
    {
        _last = (writtenAt, clock.GetUtcNow() - writtenAt);
        var isCaughtUp = _last.Value.Lag < MaxLag;
        _blockedTime = isCaughtUp ? TimeSpan.Zero : _blockedTime + waitedForQueue;
    }
}
