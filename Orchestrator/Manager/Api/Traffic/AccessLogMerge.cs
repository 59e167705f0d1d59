using System.Threading.Channels;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Leader.Traffic;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Merges the access logs of all nodes by time: first their past entries, then new ones in short batches.
/// All buffers are bounded, so a slow client slows only the reading.</summary>
internal sealed class AccessLogMerge(ManagerContext manager, AccessLogStreamRequest request)
{
    private const int LinesPerWrite = 2048;

    /// <summary>How long an unresponsive node may delay the past entries of the others.</summary>
    private static readonly TimeSpan MergeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>New entries that arrive within this time are sorted.</summary>
    private static readonly TimeSpan SortDelay = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private readonly Channel<AccessLogLineDto> _live = Channel.CreateBounded<AccessLogLineDto>(LinesPerWrite);
    private readonly DateTimeOffset _startedAt = manager.Time.GetUtcNow();

    /// <summary>The client has named a start or an end, so the log archive is read too.</summary>
    public bool HasPeriod { get; init; }

    public async Task RunAsync(Func<IReadOnlyList<AccessLogLineDto>, Task> write, CancellationToken ct)
    {
        var archived = await ArchivedRequests.OpenAsync(manager, request, HasPeriod, ct);
        foreach (var warning in archived.Warnings())
            await write([new AccessLogLineDto { Time = _startedAt, Warning = warning }]);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var nodes = TrafficPoll.NodesOf(manager.State).ToDictionary(node => node.Id, NewFeed);
        ChannelReader<AccessLogLineDto>[] past = [.. nodes.Values.Select(feed => feed.Past)];
        var reading = _live.Writer.CompleteAfterAsync(ReadNodesAsync(nodes, archived, lifetime.Token));
        try
        {
            await WritePastAsync(past, archived, write, ct);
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
        ChannelReader<AccessLogLineDto>[] past, ArchivedRequests archived,
        Func<IReadOnlyList<AccessLogLineDto>, Task> write, CancellationToken ct)
    {
        var merge = new TimeMerge<AccessLogLineDto>(line => line.Time, MergeTimeout, null, manager.Time);
        var (tail, order) = (new PriorityQueue<AccessLogLineDto, (DateTimeOffset, long)>(), 0L);
        var lines = OrderedMerge.ReadAsync(archived.ReadAsync(ct), merge.ReadAsync(past, ct), line => line.Time, ct);
        await foreach (var line in lines)
            if (request.Tail is null || line.Warning is not null)
                await write([line]);
            else if (tail.Count < request.Tail)
                tail.Enqueue(line, (line.Time, order++));
            else
                tail.EnqueueDequeue(line, (line.Time, order++)); // drops the oldest; order breaks ties
        while (tail.TryDequeue(out var line, out _))
            await write([line]);
    }

    /// <summary>While following, reconnects to lost nodes and connects to new ones.</summary>
    private async Task ReadNodesAsync(
        Dictionary<NodeId, NodeFeed> feeds, ArchivedRequests archived, CancellationToken until)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(until);
        var ct = lifetime.Token;
        try
        {
            foreach (var (node, feed) in feeds)
                feed.Start(archived.RestOf(node, request), ct);
            while (request.Follow)
            {
                await Task.Delay(RetryInterval, manager.Time, ct);
                await ReconnectAsync(feeds, ct);
            }
            await Task.WhenAll(feeds.Values.Select(feed => feed.ReadLoop));
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(feeds.Values.Select(feed => feed.ReadLoop));
        }
    }

    private async Task ReconnectAsync(Dictionary<NodeId, NodeFeed> feeds, CancellationToken ct)
    {
        foreach (var node in TrafficPoll.NodesOf(manager.State).Where(node => !node.IsDown))
        {
            var feed = feeds.GetOrAdd(node.Id, _ => NewFeed(node));
            if (!feed.ReadLoop.IsCompleted)
                continue;
            await feed.ReadLoop; // rethrows an unexpected error
            var since = feed.Newest?.AddTicks(1) ?? (request.Since > _startedAt ? request.Since : _startedAt);
            feed.Resume(request with { Since = since, Tail = null }, ct);
        }
    }

    private NodeFeed NewFeed(Node node) => new(manager, node, _live.Writer);
}
