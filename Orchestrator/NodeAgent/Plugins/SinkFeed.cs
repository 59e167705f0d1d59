using System.Text;
using System.Threading.Channels;

namespace Orchestrator.NodeAgent.Plugins;

/// <summary>Writes one container's entries to the queue of a log sink, and advances its cursor (read position). Each
/// entry carries the cursor, which is saved once the plugin has accepted the entry. A gap is an entry that tells the
/// plugin that lines may be missing.</summary>
internal sealed class SinkFeed(
    SinkCursor saved, SinkProgress? checkpoints, ChannelWriter<SinkEntry> queue, TimeProvider clock)
{
    private SinkCursor? _lastSystemCursor;

    public SinkCursor Cursor { get; private set; } = saved;

    /// <returns>how long the line waited for space in the queue</returns>
    public async ValueTask<TimeSpan> AddLineAsync(
        LogLine line, SinkPosition position, bool followsGap, CancellationToken ct)
    {
        if (followsGap)
            await AddGapAsync("lines may be missing: the log was rotated before it was read", line.Timestamp, ct);
        // Save the first position even if the plugin is down, so that a rotation is detected after a daemon restart.
        if (Cursor.Position is null)
            checkpoints?.Put(Cursor with { Position = position with { Number = 0 } }); // line numbers start at 1
        Cursor = Cursor with { Position = position, IsComplete = false };
        var begin = clock.GetTimestamp();
        await queue.WriteAsync(new SinkEntry(Cursor, line), ct);
        return clock.GetElapsedTime(begin);
    }

    /// <summary>The runtime repeats its message when the log is reopened, so each position gets at most one.</summary>
    public ValueTask AddSystemMessageAsync(LogLine message, CancellationToken ct)
    {
        if (_lastSystemCursor is not null && _lastSystemCursor.Position == Cursor.Position)
            return ValueTask.CompletedTask;
        _lastSystemCursor = Cursor;
        return queue.WriteAsync(new SinkEntry(Cursor, message), ct);
    }

    /// <inheritdoc cref="SinkCursor.IsComplete"/>
    public ValueTask SetCompleteAsync(bool isComplete, CancellationToken ct)
    {
        if (Cursor.IsComplete == isComplete)
            return ValueTask.CompletedTask;
        Cursor = Cursor with { IsComplete = isComplete };
        return queue.WriteAsync(new SinkEntry(Cursor, null), ct);
    }

    /// <summary>Gives up on the unread lines. That completes the cursor, so the gap is reported only once.</summary>
    public ValueTask ReportGapUnlessCompleteAsync(string reason, CancellationToken ct)
    {
        if (Cursor.IsComplete)
            return ValueTask.CompletedTask;
        Cursor = Cursor with { IsComplete = true };
        return AddGapAsync(reason, clock.GetUtcNow(), ct);
    }

    private ValueTask AddGapAsync(string reason, DateTimeOffset time, CancellationToken ct) => queue.WriteAsync(
        new SinkEntry(Cursor, new LogLine
        {
            TaskId = new TaskId(Cursor.TaskId), Stream = LogStream.System, Timestamp = time,
            Text = Encoding.UTF8.GetBytes(reason),
        }), ct);
}
