using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Plugins;

internal enum PassOutcome
{
    ReachedEnd,
    EndedWhileLagging, // rotation may have created files that the stream did not include
    StoppedToReopen,
}

/// <summary>Opens a container's log once, and queues the lines after the saved position for a log sink.</summary>
/// <remarks>A pass lags when a full queue has made it fall behind. Docker then silently skips the files that were
/// created and rotated away meanwhile. Only reopening the log at the saved position detects that gap, so a lagging pass
/// stops once it has read the lines that existed when it began. So does a pass that a burst may have overtaken.
/// </remarks>
/// <param name="inspect">returns null once the container has been removed</param>
internal sealed class LogPass(
    ContainerObservation container, SinkFeed feed, IContainerRuntime runtime,
    Func<CancellationToken, Task<ContainerObservation?>> inspect, TimeProvider clock)
{
    /// <summary>A lagging pass that gets no line for this long has reached the end of its open files. It then stops,
    /// because the container might be removed before the next line arrives.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMilliseconds(500);

    private readonly LogResumption _resumption = new(feed.Cursor.Position);
    private readonly CharacterJoiner _utf8Joiner = new();
    private readonly ReaderLag _lag = new(clock);
    private readonly bool _wasRunning = container.State == ContainerState.Running;
    private bool _skipsFiles;
    private bool _isRemoved; // the log of a removed container cannot be reopened, so the pass reads its open files

    /// <summary>If not null, it is set when the container may have stopped, and the log is followed lazily.</summary>
    public Signal? Changed { get; init; }

    private bool WantsReopen => _lag.IsLagging && !_isRemoved;

    public async Task<PassOutcome> RunAsync(CancellationToken ct)
    {
        using var idle = new Deadline(Timeout.InfiniteTimeSpan, clock, ct);
        var options = new LogOptions { Follow = true, Since = _resumption.Since, IsNearEnd = true };
        _skipsFiles = runtime.MaySkipLogFiles(container, isLazy: Changed is not null);
        var pieces = Changed is null
            ? runtime.LogsAsync(container, options, idle.Token)
            : runtime.FollowLazilyAsync(container, options, Changed, idle.Token);
        try
        {
            await foreach (var piece in pieces)
            {
                idle.Suspend();
                var line = feed.Cursor.Archived is null ? _utf8Joiner.Join(piece) : piece; // the archive keeps bytes
                if (line.Stream == LogStream.System)
                {
                    if (!_resumption.IsSeeking) // an earlier pass has queued everything before the saved position
                        await feed.AddSystemMessageAsync(line, ct);
                    continue;
                }
                _lag.RecordLineRead();
                if (await MustReopenBeforeAsync(line, ct))
                    return PassOutcome.StoppedToReopen;
                var isQueued = await QueueIfNewAsync(line, ct);
                if (isQueued && WantsReopen && _wasRunning)
                    idle.Restart(IdleTimeout);
            }
        }
        catch (OperationCanceledException) when (idle.HasExpired && !ct.IsCancellationRequested)
        {
            return PassOutcome.StoppedToReopen;
        }
        return _isRemoved || _lag.IsLagging ? PassOutcome.EndedWhileLagging : PassOutcome.ReachedEnd;
    }

    private async ValueTask<bool> MustReopenBeforeAsync(LogLine line, CancellationToken ct)
    {
        var isSuspect = _skipsFiles && !_isRemoved && _lag.MayFollowSkippedFile(line.Timestamp);
        if (!(WantsReopen || isSuspect) || line.Timestamp <= _lag.OpenedAt)
            return false;
        _isRemoved = await inspect(ct) is null;
        return !_isRemoved;
    }

    /// <returns>false if an earlier pass has queued the line</returns>
    private async ValueTask<bool> QueueIfNewAsync(LogLine line, CancellationToken ct)
    {
        if (_wasRunning) // a running container may append lines at any time, even if this line is an old one
            await feed.SetCompleteAsync(false, ct);
        if (_resumption.PositionIfNew(line, out var followsGap) is not { } position)
            return false;
        var waited = await feed.AddLineAsync(line, position, followsGap, ct);
        _lag.RecordLineQueued(line.Timestamp, waited);
        return true;
    }
}
