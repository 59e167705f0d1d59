using System.Collections.Concurrent;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Streams;

/// <summary>Reads the logs and statistics of tasks, over one stream to each of their nodes.</summary>
internal sealed class TaskStreams(StreamBroker streams, TimeProvider time)
{
    /// <summary>Includes opening the streams. A hung runtime loses only its own node's statistics.</summary>
    private static readonly TimeSpan StatsTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The tasks' lines, ordered by time. A line of <see cref="LogStream.System"/> reports a gap.</summary>
    public IAsyncEnumerable<LogLine> ReadLogsAsync(
        ILookup<NodeId, TaskId> tasks, LogOptions options, CancellationToken ct) =>
        LogMerge.ReadAsync(tasks, options.Follow, (log, stop) => ReadLogAsync(log, options, stop), time, ct);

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
