using System.Threading.Channels;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>Reads one node's access log for an <see cref="AccessLogMerge"/>. The entries that the node had already
/// stored go to <see cref="Past"/>. New entries and warnings go to the channel that all nodes share.</summary>
internal sealed class NodeFeed(ManagerContext manager, Node node, ChannelWriter<AccessLogLineDto> live)
{
    private const int MaxPastLines = 16;

    /// <summary>The timeout per frame of past entries. A node may have to search all its files for one.</summary>
    private static readonly TimeSpan FrameTimeout = TimeSpan.FromSeconds(20);

    private readonly Channel<AccessLogLineDto> _past = Channel.CreateBounded<AccessLogLineDto>(MaxPastLines);
    private bool _isLive;
    private bool _hasWarned; // about a failed stream, and nothing has arrived since

    public ChannelReader<AccessLogLineDto> Past => _past.Reader;

    public Task ReadLoop { get; private set; } = Task.CompletedTask;

    /// <summary>The time of the newest entry received, after which a new stream continues.</summary>
    public DateTimeOffset? Newest { get; private set; }

    public void Start(AccessLogStreamRequest query, CancellationToken ct) => ReadLoop = RunAsync(query, ct);

    /// <summary>Opens a later stream, whose entries all count as new.</summary>
    public void Resume(AccessLogStreamRequest query, CancellationToken ct)
    {
        EndPast();
        Start(query, ct);
    }

    private void EndPast()
    {
        _isLive = true;
        _past.Writer.TryComplete();
    }

    private async Task RunAsync(AccessLogStreamRequest query, CancellationToken ct)
    {
        string? problem;
        try
        {
            problem = await CopyEntriesAsync(query, ct);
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
            EndPast();
        }
        if (problem is null || _hasWarned)
            return;
        await WarnAsync(problem, ct);
        _hasWarned = true;
    }

    /// <returns>why the log is incomplete, or null</returns>
    private async Task<string?> CopyEntriesAsync(AccessLogStreamRequest query, CancellationToken ct)
    {
        await using var stream = await manager.Streams.OpenAsync(node.Id, query, ct);
        await stream.CompleteWritesAsync(ct);
        var isCaughtUp = false; // the node has sent all its past entries
        while (await ReadFrameAsync() is { } batch)
        {
            _hasWarned = false;
            foreach (var entry in batch.Entries.Where(query.Matches))
            {
                Newest = Newest > entry.Time ? Newest : entry.Time;
                await (_isLive ? live : _past.Writer).WriteAsync(LineOf(entry, node.Description.Hostname), ct);
            }
            isCaughtUp |= batch.IsCaughtUp;
            if (isCaughtUp)
                EndPast();
            if (batch.Gap.Length > 0)
                await WarnAsync(batch.Gap, ct);
        }
        return isCaughtUp && !query.Follow ? null : "the stream from it was interrupted";

        async Task<AccessLogBatch?> ReadFrameAsync()
        {
            using var limit = new Deadline(
                isCaughtUp && query.Follow ? Timeout.InfiniteTimeSpan : FrameTimeout, manager.Time, ct);
            return await FrameStream.ReadFrameAsync<AccessLogBatch>(stream, FrameLimits.FromAgent, limit.Token);
        }
    }

    private ValueTask WarnAsync(string problem, CancellationToken ct) => live.WriteAsync(
        new AccessLogLineDto
        {
            Time = manager.Time.GetUtcNow(),
            Node = node.Description.Hostname,
            Warning = $"requests of node {node.Description.Hostname} may be missing: {problem}",
        }, ct);

    public static AccessLogLineDto LineOf(AccessLogEntry entry, string node) => new()
    {
        Time = entry.Time, Node = node, Service = Wire.OrNull(entry.Service),
        Caller = CallerOf(entry), Client = entry.Client, Method = entry.Method, Scheme = entry.Scheme,
        Host = entry.Host, Path = entry.Path, Protocol = entry.Protocol, Status = entry.Status,
        DurationMs = double.IsFinite(entry.DurationMs) ? entry.DurationMs : 0, Task = Wire.OrNull(entry.Task),
        Attempts = entry.Attempts > 0 ? entry.Attempts : null, Error = Wire.OrNull(entry.Error),
    };

    /// <summary>The calling service's name without its namespace. A caller in another namespace is hidden.</summary>
    private static string CallerOf(AccessLogEntry entry)
    {
        var name = entry.Caller[(entry.Caller.IndexOf('/', StringComparison.Ordinal) + 1)..];
        var isInNamespace = entry.Caller != RequestCounters.UnknownCaller
            && entry.Caller == Namespaces.Qualify(entry.Namespace, name);
        return isInNamespace || entry.Caller == RequestCounters.GatewayCaller ? name : ClusterTraffic.OtherCaller;
    }
}
