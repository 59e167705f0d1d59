using System.Text;
using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Copies one container's log into the queue of a sink, which is a log shipping plugin. A full queue blocks
/// only this reader and never the task, because the runtime's log files act as the buffer.</summary>
/// <remarks>While a reader lags, log rotation may delete lines that it has not read. A lagging reader therefore reopens
/// the log at its saved position, and reports a gap if that position no longer exists.</remarks>
internal sealed class SinkReader(
    SinkCursor saved, IContainerRuntime runtime, SinkProgress checkpoints, ChannelWriter<SinkEntry> queue,
    TimeProvider clock)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnreadableLogDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan InspectTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A lagging reader that gets no line for this long has reached the end of its open files.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMilliseconds(500);

    private SinkCursor _cursor = saved;
    private bool _wasRunningAtOpen;

    /// <summary>The read position at the runtime's last system message. The runtime repeats that message after a
    /// reopen, and the repetition is skipped.</summary>
    private SinkCursor? _lastSystemCursor;

    private enum ReadOutcome
    {
        ReachedEnd,
        EndedWhileLagging, // rotation may have created files that the stream did not include
        StoppedToReopen,
    }

    public SinkCursor Container => _cursor; // a cursor has the identity of its container, and the read position

    /// <summary>The container no longer exists, and all its entries are queued.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>Runs until the container has stopped and its log is read. May be called again after that.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await Task.Yield();
        while (true)
        {
            try
            {
                if (await TryFinishAsync(ct))
                    return;
            }
            catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
            {
                await AbandonLogAsync($"the log cannot be read: {e.Message}", ct);
                if (!_wasRunningAtOpen)
                    return;
                await Task.Delay(UnreadableLogDelay, clock, ct);
            }
            catch (Exception e) when (e is RuntimeException or IOException or HttpRequestException)
            {
                // The runtime is unavailable, or the next inspection finds that the container is gone.
            }
            await Task.Delay(RetryDelay, clock, ct);
        }
    }

    /// <summary>Opens the log and reads it once.</summary>
    /// <returns>true if the container has stopped or is gone, and no more lines can be read; false to reopen</returns>
    private async Task<bool> TryFinishAsync(CancellationToken ct)
    {
        var container = await InspectAsync(ct);
        _wasRunningAtOpen = container?.State == ContainerState.Running;
        if (container is null)
            return await FinishRemovedAsync(ct);
        var hasLog = container.State != ContainerState.Created;
        var outcome = hasLog ? await ReadAsync(container, ct) : ReadOutcome.ReachedEnd;
        if (outcome == ReadOutcome.StoppedToReopen)
            return false;
        if (await InspectAsync(ct) is not { } current)
        {
            if (outcome == ReadOutcome.ReachedEnd)
                await SetAtEndAsync(true, ct);
            return await FinishRemovedAsync(ct);
        }
        // If the container was running when the log was opened, a lagging reader may have missed newer log files.
        if (outcome == ReadOutcome.EndedWhileLagging && _wasRunningAtOpen)
            return false;
        await SetAtEndAsync(true, ct);
        return current.State != ContainerState.Running;
    }

    private async Task<bool> FinishRemovedAsync(CancellationToken ct)
    {
        await AbandonLogAsync("lines may be missing: the container was removed before its log was read", ct);
        return IsRemoved = true;
    }

    /// <summary>Requests a reopen as soon as a lagging reader becomes idle. If the reader waited for the next line, the
    /// container might be removed before the log can be reopened.</summary>
    private async Task<ReadOutcome> ReadAsync(ContainerObservation container, CancellationToken ct)
    {
        using var idle = new CancellationTokenSource(Timeout.InfiniteTimeSpan, clock);
        try
        {
            return await CopyAsync(container, idle, ct);
        }
        catch (OperationCanceledException) when (idle.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            return ReadOutcome.StoppedToReopen;
        }
    }

    /// <summary>Queues each line after the saved position. A lagging reader stops to reopen the log when it reaches a
    /// line that was written after the open, or when the idle timer fires.</summary>
    private async Task<ReadOutcome> CopyAsync(
        ContainerObservation container, CancellationTokenSource idle, CancellationToken ct)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, idle.Token);
        var (resumption, utf8Joiner) = (new LogResumption(_cursor.Position), new CharacterJoiner());
        var options = new LogOptions { Follow = true, Since = resumption.Since };
        var lag = new ReaderLag(clock);
        var wasRemovedWhileLagging = false; // the log of a removed container cannot be reopened
        await foreach (var piece in runtime.LogsAsync(container, options, linked.Token))
        {
            idle.CancelAfter(Timeout.InfiniteTimeSpan); // stops the idle timer
            var line = utf8Joiner.Join(piece); // mends a character that was split between two pieces
            if (line.Stream == LogStream.System)
            {
                if (!resumption.IsSeeking && IsNewSystemMessage) // seeking skips what was queued before the reopen
                    await queue.WriteAsync(new SinkEntry(_lastSystemCursor = _cursor, line), ct);
                continue;
            }
            lag.RecordLineRead();
            // Docker silently skips files that were created and rotated away during the lag. Reopening detects that.
            if (lag.IsLagging && line.Timestamp > lag.OpenedAt && !wasRemovedWhileLagging)
            {
                if (await InspectAsync(ct) is not null)
                    return ReadOutcome.StoppedToReopen;
                wasRemovedWhileLagging = true; // continues with the files that are still open
            }
            if (_wasRunningAtOpen)
                await SetAtEndAsync(false, ct);
            if (resumption.PositionIfNew(line, out var followsGap) is not { } position)
                continue;
            var waited = await QueueLineAsync(line, position, followsGap, ct);
            lag.RecordLineQueued(line.Timestamp, waited);
            if (lag.IsLagging && _wasRunningAtOpen && !wasRemovedWhileLagging)
                idle.CancelAfter(IdleTimeout); // starts the idle timer
        }
        return wasRemovedWhileLagging || lag.IsLagging ? ReadOutcome.EndedWhileLagging : ReadOutcome.ReachedEnd;
    }

    private bool IsNewSystemMessage => _lastSystemCursor is null || _lastSystemCursor.Position != _cursor.Position;

    /// <returns>how long the line waited for space in the queue</returns>
    private async ValueTask<TimeSpan> QueueLineAsync(
        LogLine line, SinkPosition position, bool followsGap, CancellationToken ct)
    {
        if (followsGap)
            await QueueGapAsync("lines may be missing: the log was rotated before it was read", line.Timestamp, ct);
        // Save the first position even if the plugin is down, so that a rotation is detected after a daemon restart.
        if (_cursor.Position is null)
            checkpoints.Put(_cursor with { Position = position with { Number = 0 } }); // line numbers start at 1
        _cursor = _cursor with { Position = position, IsComplete = false };
        var begin = clock.GetTimestamp();
        await queue.WriteAsync(new SinkEntry(_cursor, line), ct);
        return clock.GetElapsedTime(begin);
    }

    private Task<ContainerObservation?> InspectAsync(CancellationToken ct) =>
        Timed.RunAsync(token => runtime.InspectAsync(_cursor.Id, token), InspectTimeout, clock, ct);

    /// <summary>Gives up on the unread lines and reports them as a gap, at most once.</summary>
    private async Task AbandonLogAsync(string reason, CancellationToken ct)
    {
        if (_cursor.IsComplete)
            return;
        _cursor = _cursor with { IsComplete = true };
        await QueueGapAsync(reason, clock.GetUtcNow(), ct);
    }

    /// <summary>Saves whether the reader is at the log's current end, where a removal of the container loses no lines.
    /// A running container may still append to the log, which clears the flag again.</summary>
    private ValueTask SetAtEndAsync(bool isAtEnd, CancellationToken ct)
    {
        if (_cursor.IsComplete == isAtEnd)
            return ValueTask.CompletedTask;
        _cursor = _cursor with { IsComplete = isAtEnd };
        return queue.WriteAsync(new SinkEntry(_cursor, null), ct);
    }

    private ValueTask QueueGapAsync(string reason, DateTimeOffset time, CancellationToken ct) => queue.WriteAsync(
        new SinkEntry(_cursor, new LogLine
        {
            TaskId = new TaskId(_cursor.TaskId), Stream = LogStream.System, Timestamp = time,
            Text = Encoding.UTF8.GetBytes(reason),
        }), ct);
}
