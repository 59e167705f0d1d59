using System.Threading.Channels;
using Orchestrator.Contracts;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Leader.Traffic;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Merges the access logs of all nodes by time: first their past entries, then new ones in short batches.
/// All buffers are bounded, so a slow client slows only the reading.</summary>
internal sealed class AccessLogMerge(ManagerContext manager, AccessLogStreamRequest request)
{
    private const int LinesPerNode = 16;
    private const int LinesPerWrite = 2048;

    /// <summary>How long an unresponsive node may delay the past entries of the others.</summary>
    private static readonly TimeSpan MergeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The timeout per frame of past entries. A node may have to search all its files for one.</summary>
    private static readonly TimeSpan FrameTimeout = TimeSpan.FromSeconds(20);

    /// <summary>New entries that arrive within this time are sorted.</summary>
    private static readonly TimeSpan SortDelay = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private readonly Channel<AccessLogLineDto> _live = Channel.CreateBounded<AccessLogLineDto>(LinesPerWrite);
    private readonly DateTimeOffset _startedAt = manager.Time.GetUtcNow();

    public async Task RunAsync(Func<IReadOnlyList<AccessLogLineDto>, Task> write, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var nodes = TrafficPoll.NodesOf(manager.State).ToDictionary(node => node.Id, node => new NodeFeed(node));
        ChannelReader<AccessLogLineDto>[] past = [.. nodes.Values.Select(feed => feed.Past.Reader)];
        var reading = _live.Writer.CompleteAfterAsync(ReadNodesAsync(nodes, lifetime.Token));
        try
        {
            await WritePastAsync(past, write, ct);
            while (await _live.Reader.WaitToReadAsync(ct))
            {
                if (request.Follow && _live.Reader.Count < LinesPerWrite / 2) // no delay while there is a backlog
                    await Task.Delay(SortDelay, manager.Time, ct);
                List<AccessLogLineDto> lines = [];
                while (lines.Count < LinesPerWrite && _live.Reader.TryRead(out var line))
                    lines.Add(line);
                await write([.. lines.OrderBy(line => line.Time)]);
            }
        }
        finally
        {
            await lifetime.CancelAsync();
            await reading;
        }
    }

    private async Task WritePastAsync(
        ChannelReader<AccessLogLineDto>[] past, Func<IReadOnlyList<AccessLogLineDto>, Task> write, CancellationToken ct)
    {
        var merge = new TimeMerge<AccessLogLineDto>(line => line.Time, MergeTimeout, null, manager.Time);
        var (tail, order) = (new PriorityQueue<AccessLogLineDto, (DateTimeOffset, long)>(), 0L);
        await foreach (var line in merge.ReadAsync(past, ct))
            if (request.Tail is null)
                await write([line]);
            else if (tail.Count < request.Tail)
                tail.Enqueue(line, (line.Time, order++));
            else
                tail.EnqueueDequeue(line, (line.Time, order++)); // drops the oldest; order breaks ties
        while (tail.TryDequeue(out var line, out _))
            await write([line]);
    }

    /// <summary>While following, reconnects to lost nodes and connects to new ones.</summary>
    private async Task ReadNodesAsync(Dictionary<NodeId, NodeFeed> feeds, CancellationToken until)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(until);
        var ct = lifetime.Token;
        try
        {
            foreach (var feed in feeds.Values)
                feed.ReadLoop = ReadNodeAsync(feed, request, feed.Past.Writer, ct);
            while (request.Follow)
            {
                await Task.Delay(RetryInterval, manager.Time, ct);
                await ReconnectAsync(feeds, ct);
            }
            await Task.WhenAll(feeds.Values.Select(feed => feed.ReadLoop));
        }
        finally
        {
            await lifetime.CancelAsync();
            await Task.WhenAll(feeds.Values.Select(feed => feed.ReadLoop))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReconnectAsync(Dictionary<NodeId, NodeFeed> feeds, CancellationToken ct)
    {
        foreach (var node in TrafficPoll.NodesOf(manager.State).Where(node => !node.IsDown))
        {
            if (!feeds.TryGetValue(node.Id, out var feed))
                feeds[node.Id] = feed = new NodeFeed(node);
            if (!feed.ReadLoop.IsCompleted)
                continue;
            await feed.ReadLoop; // rethrows an unexpected error
            var since = feed.Newest?.AddTicks(1) ?? (request.Since > _startedAt ? request.Since : _startedAt);
            feed.ReadLoop = ReadNodeAsync(feed, request with { Since = since, Tail = null }, null, ct);
        }
    }

    /// <param name="past">null when reconnecting: all entries then count as new</param>
    private async Task ReadNodeAsync(
        NodeFeed feed, AccessLogStreamRequest query, ChannelWriter<AccessLogLineDto>? past, CancellationToken ct)
    {
        string? problem;
        try
        {
            problem = await ReceiveAsync(feed, query, past, ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException)
        {
            problem = e.Message;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            problem = $"it did not respond within {FrameTimeout.TotalSeconds:0} s";
        }
        finally
        {
            past?.TryComplete();
        }
        if (problem is not null && !feed.HasWarned)
            await WarnAsync(feed, problem, ct);
        feed.HasWarned = true;
    }

    /// <returns>why the log is incomplete, or null</returns>
    private async Task<string?> ReceiveAsync(
        NodeFeed feed, AccessLogStreamRequest query, ChannelWriter<AccessLogLineDto>? past, CancellationToken ct)
    {
        await using var stream = await manager.Streams.OpenAsync(feed.Node.Id, query, ct);
        await stream.CompleteWritesAsync(ct);
        var isCaughtUp = false;
        while (await ReadFrameAsync() is { } batch)
        {
            feed.HasWarned = false;
            foreach (var entry in batch.Entries.Where(query.Matches))
            {
                feed.Newest = feed.Newest > entry.Time ? feed.Newest : entry.Time;
                var target = isCaughtUp || past is null ? _live.Writer : past;
                await target.WriteAsync(LineOf(feed.Node, entry), ct);
            }
            isCaughtUp |= batch.IsCaughtUp; // the node has sent all its past entries
            if (isCaughtUp)
                past?.TryComplete();
            if (batch.Gap.Length > 0)
                await WarnAsync(feed, batch.Gap, ct);
        }
        return isCaughtUp && !query.Follow ? null : "the stream from it was interrupted";

        async Task<AccessLogBatch?> ReadFrameAsync()
        {
            using var timeout = new CancellationTokenSource(
                isCaughtUp && query.Follow ? Timeout.InfiniteTimeSpan : FrameTimeout, manager.Time);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
            return await FrameStream.ReadFrameAsync<AccessLogBatch>(stream, FrameLimits.FromAgent, limit.Token);
        }
    }

    private ValueTask WarnAsync(NodeFeed feed, string problem, CancellationToken ct) => _live.Writer.WriteAsync(
        new AccessLogLineDto
        {
            Time = manager.Time.GetUtcNow(),
            Node = feed.Node.Description.Hostname,
            Warning = $"requests of node {feed.Node.Description.Hostname} may be missing: {problem}",
        }, ct);

    private static AccessLogLineDto LineOf(Node node, AccessLogEntry entry) => new()
    {
        Time = entry.Time, Node = node.Description.Hostname, Service = Wire.OrNull(entry.Service),
        Caller = CallerOf(entry), Client = entry.Client, Method = entry.Method, Scheme = entry.Scheme,
        Host = entry.Host, Path = entry.Path, Protocol = entry.Protocol, Status = entry.Status,
        DurationMs = double.IsFinite(entry.DurationMs) ? entry.DurationMs : 0, Task = Wire.OrNull(entry.Task),
        Attempts = entry.Attempts > 0 ? entry.Attempts : null, Error = Wire.OrNull(entry.Error),
    };

    /// <summary>The calling service's name without its namespace. A caller in another namespace is hidden.</summary>
    private static string CallerOf(AccessLogEntry entry)
    {
        var name = entry.Caller[(entry.Caller.IndexOf('/', StringComparison.Ordinal) + 1)..];
        return entry.Caller == RequestCounters.GatewayCaller
            || (entry.Caller != RequestCounters.UnknownCaller
                && entry.Caller == Namespaces.Qualify(entry.Namespace, name))
            ? name
            : ClusterTraffic.OtherCaller;
    }

    private sealed class NodeFeed(Node node)
    {
        public Node Node => node;

        public Channel<AccessLogLineDto> Past { get; } = Channel.CreateBounded<AccessLogLineDto>(LinesPerNode);

        public Task ReadLoop { get; set; } = Task.CompletedTask;

        /// <summary>The time of the newest entry received, after which a new stream continues.</summary>
        public DateTimeOffset? Newest { get; set; }

        /// <summary>The client has been warned, and nothing has arrived since.</summary>
        public bool HasWarned { get; set; }
    }
}
