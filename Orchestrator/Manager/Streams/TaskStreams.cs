using System.Collections.Concurrent;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Streams;

/// <summary>Reads the logs and statistics of tasks, over one stream to each of their nodes.</summary>
internal sealed class TaskStreams(StreamBroker streams, TimeProvider time)
{
    /// <summary>Includes opening the streams. A hung runtime loses only its own node's statistics.</summary>
    private static readonly TimeSpan StatsTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>Whether a node whose followed log was interrupted may still write lines of these tasks.</summary>
    public Func<NodeId, ImmutableArray<TaskId>, bool> MayWrite { get; init; } = (_, _) => false;

    /// <summary>The tasks' lines, ordered by time. A line of <see cref="LogStream.System"/> reports a gap.</summary>
    public IAsyncEnumerable<LogLine> ReadLogsAsync(
        ILookup<NodeId, TaskId> tasks, LogOptions options, CancellationToken ct) =>
        LogMerge.ReadAsync(tasks, options.Follow, (log, stop) => ReadNodeAsync(log, options, stop), time, ct);

    /// <returns>the statistics of the tasks that were measured in time</returns>
    public async Task<IReadOnlyDictionary<TaskId, TaskStats>> ReadStatsAsync(
        ILookup<NodeId, TaskId> tasks, CancellationToken ct)
    {
        var found = new ConcurrentDictionary<TaskId, TaskStats>();
        using var deadline = new Deadline(StatsTimeout, time, ct);
        await Task.WhenAll(tasks.Select(async node =>
        {
            HashSet<TaskId> requested = [.. node];
            try
            {
                await ReadStatsAsync(node.Key, [.. node], Add, deadline.Token);
            }
            catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
                || (e is OperationCanceledException && !ct.IsCancellationRequested))
            {
                // The caller shows this node's remaining tasks without statistics.
            }

            void Add(TaskStats stats)
            {
                if (requested.Contains(stats.TaskId))
                    found[stats.TaskId] = stats;
            }
        }));
        return found;
    }

    /// <summary>A followed log is resumed after its last lines, and each interruption is reported once.</summary>
    private async Task<string> ReadNodeAsync(NodeLog log, LogOptions options, CancellationToken ct)
    {
        HashSet<TaskId> tasks = [.. log.Tasks];
        options = options with { ResumePoints = [.. options.ResumePoints.Where(at => tasks.Contains(at.TaskId))] };
        if (!options.Follow)
            return await ReadLogAsync(log, options, ct);
        var (marks, began) = (new LogMarks(), time.GetUtcNow());
        log = log with { Marks = marks };
        for (long? reportedAt = null; ; await Task.Delay(RetryInterval, time, ct))
        {
            // Tasks that have ended meanwhile get one more attempt, for their last lines.
            var isLast = !MayWrite(log.Node, log.Tasks);
            var missing = await ReadLogAsync(log, marks.BeginPass(options), ct);
            if (isLast || missing.Length == 0)
                return missing;
            if (reportedAt != marks.NewLines)
                await log.Lines.Writer.WriteAsync(
                    LogLine.Notice(log.Tasks[0], $"{missing}; waiting for the node", time.GetUtcNow()), ct);
            reportedAt = marks.NewLines;
            if (options.Tail >= 0)
                options = options with { Tail = -1, Since = options.Since > began ? options.Since : began };
        }
    }

    private async Task<string> ReadLogAsync(NodeLog log, LogOptions options, CancellationToken ct)
    {
        try
        {
            var request = new LogStreamRequest { Tasks = log.Tasks, Options = options };
            await using var stream = await streams.OpenAsync(log.Node, request, ct);
            await stream.CompleteWritesAsync(ct);
            return await log.ReceiveAsync(stream, ct) ? "" : NodeLog.Truncated;
        }
        catch (NodeStreamException e)
        {
            return e.Message;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return NodeLog.Truncated;
        }
    }

    private async Task ReadStatsAsync(
        NodeId node, ImmutableArray<TaskId> tasks, Action<TaskStats> add, CancellationToken ct)
    {
        await using var stream = await streams.OpenAsync(node, new StatsStreamRequest { Tasks = tasks }, ct);
        await stream.CompleteWritesAsync(ct);
        while (await FrameStream.ReadFrameAsync<TaskStats>(stream, FrameLimits.Stats, ct) is { } stats)
            add(stats);
    }
}
