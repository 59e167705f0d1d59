namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Detects that a full queue has made a log reader fall behind. Create it when the log is opened.</summary>
internal sealed class ReaderLag(TimeProvider clock)
{
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(1);

    private TimeSpan _blockedTime;
    private TimeSpan? _timeToFirstLine;

    public DateTimeOffset OpenedAt { get; } = clock.GetUtcNow();

    /// <summary>Opening scans the whole log. Allowing for that time avoids constant reopening of a large log.</summary>
    public bool IsLagging => _blockedTime > MaxLag + (_timeToFirstLine ?? TimeSpan.Zero);

    public void RecordLineRead() => _timeToFirstLine ??= clock.GetUtcNow() - OpenedAt;

    public void RecordLineQueued(DateTimeOffset writtenAt, TimeSpan waitedForQueue)
    {
        var isCaughtUp = clock.GetUtcNow() - writtenAt < MaxLag;
        _blockedTime = isCaughtUp ? TimeSpan.Zero : _blockedTime + waitedForQueue;
    }
}
