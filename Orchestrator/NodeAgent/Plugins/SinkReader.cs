using System.Text;
using System.Threading.Channels;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>
/// Copies one container's log into the queue of a log sink (a plugin that ships logs). A full queue pauses only this
/// reader, never the task: the runtime's log files are the buffer. A reader that was paused for long is "late": log
/// rotation may have overtaken it, so it reopens the log at its saved position to detect lost lines (a gap).
/// </summary>
internal sealed class SinkReader(
    SinkContainer saved, IContainerRuntime runtime, SinkProgress progress, ChannelWriter<SinkEntry> queue,
    TimeProvider clock)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnreadableLogDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan InspectTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A reader that has waited longer than this for the queue is late.</summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(1);

    /// <summary>A late reader that gets no line for this long has reached the end of its open files.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMilliseconds(500);

    private SinkContainer _container = saved;
    private bool _wasRunningAtOpen;

    /// <summary>The position of the runtime's last system message, to skip its repetition after a reopen.</summary>
    private SinkContainer? _atSystemMessage;

    private enum ReadEnd
    {
        Complete,

        /// <summary>The end of the open files, which may not have been the end of the log.</summary>
        Late,
        Reopen,
    }

    public SinkContainer Container => _container;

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

    /// <returns>false if the log must be opened again</returns>
    private async Task<bool> TryFinishAsync(CancellationToken ct)
    {
        var container = await InspectAsync(ct);
        _wasRunningAtOpen = container?.State == ContainerState.Running;
        if (container is null)
            return await FinishRemovedAsync(ct);
        var end = container.State == ContainerState.Created ? ReadEnd.Complete : await ReadAsync(container, ct);
        if (end == ReadEnd.Reopen)
            return false;
        if (await InspectAsync(ct) is not { } current)
        {
            if (end == ReadEnd.Complete)
                await SetCompleteAsync(true, ct);
            return await FinishRemovedAsync(ct);
        }
        // A log that was opened before the exit may have gained files that a late reader has not seen.
        if (end == ReadEnd.Late && _wasRunningAtOpen)
            return false;
        await SetCompleteAsync(true, ct);
        return current.State != ContainerState.Running;
    }

    private async Task<bool> FinishRemovedAsync(CancellationToken ct)
    {
        await AbandonLogAsync("lines may be missing: the container was removed before its log was read", ct);
        return IsRemoved = true;
    }

    /// <summary>A late reader reopens the log once idle: by the next line, the container may be gone.</summary>
    private async Task<ReadEnd> ReadAsync(ContainerObservation container, CancellationToken ct)
    {
        using var idle = new CancellationTokenSource(Timeout.InfiniteTimeSpan, clock);
        try
        {
            return await CopyAsync(container, idle, ct);
        }
        catch (OperationCanceledException) when (idle.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            return ReadEnd.Reopen;
        }
    }

    /// <summary>Queues each line after the saved position, and tracks how long the full queue has paused it.</summary>
    private async Task<ReadEnd> CopyAsync(
        ContainerObservation container, CancellationTokenSource idle, CancellationToken ct)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, idle.Token);
        var (resumption, joiner) = (new LogResumption(_container.Position), new CharacterJoiner());
        var isRemoved = false;
        var options = new LogOptions { Follow = true, Since = resumption.Since };
        var opened = clock.GetUtcNow();
        var (paused, openingTime) = (TimeSpan.Zero, (TimeSpan?)null);
        // Opening scans the log. Counting that time keeps a large log from being scanned continually.
        bool IsLate() => paused > MaxLag + openingTime;
        await foreach (var piece in runtime.LogsAsync(container, options, linked.Token))
        {
            idle.CancelAfter(Timeout.InfiniteTimeSpan);
            var line = joiner.Join(piece);
            if (line.Stream == LogStream.System)
            {
                if (!resumption.IsSeeking && IsNewSystemMessage)
                    await queue.WriteAsync(new SinkEntry(_atSystemMessage = _container, line), ct);
                continue;
            }
            openingTime ??= clock.GetUtcNow() - opened;
            // Docker silently skips files that were created and rotated during a pause. Reopening detects that.
            if (IsLate() && line.Timestamp > opened && !isRemoved)
            {
                if (await InspectAsync(ct) is not null)
                    return ReadEnd.Reopen;
                isRemoved = true; // the open files are all that is left
            }
            if (_wasRunningAtOpen)
                await SetCompleteAsync(false, ct);
            if (resumption.PositionIfNew(line, out var followsGap) is not { } position)
                continue;
            var waited = await QueueLineAsync(line, position, followsGap, ct);
            var isCaughtUp = clock.GetUtcNow() - line.Timestamp < MaxLag;
            paused = isCaughtUp ? TimeSpan.Zero : paused + waited;
            if (IsLate() && _wasRunningAtOpen && !isRemoved)
                idle.CancelAfter(IdleTimeout);
        }
        return isRemoved || IsLate() ? ReadEnd.Late : ReadEnd.Complete;
    }

    private bool IsNewSystemMessage => _atSystemMessage is null || _atSystemMessage.Position != _container.Position;

    /// <returns>how long the line waited for space in the queue</returns>
    private async ValueTask<TimeSpan> QueueLineAsync(
        LogLine line, SinkPosition position, bool followsGap, CancellationToken ct)
    {
        if (followsGap)
            await QueueGapAsync("lines may be missing: the log was rotated before it was read", line.Timestamp, ct);
        // The start is recorded even while the sink is down, so that a rotation is detected after a restart.
        if (_container.Position is null)
            progress.Put(_container with { Position = position with { Number = 0 } }); // just before this line
        _container = _container with { Position = position, IsComplete = false };
        var begin = clock.GetTimestamp();
        await queue.WriteAsync(new SinkEntry(_container, line), ct);
        return clock.GetElapsedTime(begin);
    }

    private Task<ContainerObservation?> InspectAsync(CancellationToken ct) =>
        Timed.RunAsync(token => runtime.InspectAsync(_container.Id, token), InspectTimeout, clock, ct);

    /// <summary>Reports a gap, unless the log had been read to its end.</summary>
    private async Task AbandonLogAsync(string reason, CancellationToken ct)
    {
        if (_container.IsComplete)
            return;
        _container = _container with { IsComplete = true };
        await QueueGapAsync(reason, clock.GetUtcNow(), ct);
    }

    private ValueTask SetCompleteAsync(bool isComplete, CancellationToken ct)
    {
        if (_container.IsComplete == isComplete)
            return ValueTask.CompletedTask;
        _container = _container with { IsComplete = isComplete };
        return queue.WriteAsync(new SinkEntry(_container, null), ct);
    }

    private ValueTask QueueGapAsync(string reason, DateTimeOffset time, CancellationToken ct) => queue.WriteAsync(
        new SinkEntry(_container, new LogLine
        {
            TaskId = new TaskId(_container.TaskId), Stream = LogStream.System, Timestamp = time,
            Text = Encoding.UTF8.GetBytes(reason),
        }), ct);
}
