using System.Runtime.CompilerServices;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Legacy;

namespace Orchestrator.Manager.Sessions.Logs;

/// <summary>Lets a follower read logs through the leader's <see cref="LogBroker"/>.</summary>
/// <param name="leaderAddress"><c>ip:port</c> of another manager that leads; empty when none is known</param>
public sealed class LogRelay(LiveIdentity identity, TimeProvider time, Func<string> leaderAddress)
{
    private readonly ClusterConnector _connector = ClusterConnector.ForNode(identity, time);

    /// <summary>Like <see cref="LogBroker.ReadAsync"/>. A final system line reports the loss of the leader.</summary>
    public async IAsyncEnumerable<LogLine> ReadAsync(
        ILookup<NodeId, TaskId> tasks, LogOptions options, [EnumeratorCancellation] CancellationToken ct)
    {
        if (tasks.Count == 0)
            yield break;
        var gapReason = "no logs: the cluster has no leader; try again in a moment";
        if (leaderAddress() is { Length: > 0 } leader)
        {
            using var call = new LogRelayCall(leader, _connector, time);
            await call.OpenAsync(tasks, options, ct);
            while (await call.NextAsync(ct) is { } line)
                yield return line;
            gapReason = call.GapReason;
        }
        if (gapReason.Length > 0)
            yield return LogLine.Notice(tasks.First().First(), gapReason, time.GetUtcNow());
    }
}

/// <summary>One log request to the leader, over a dedicated connection.</summary>
/// <param name="leader"><c>ip:port</c></param>
internal sealed class LogRelayCall(string leader, ClusterConnector connector, TimeProvider time) : IDisposable
{
    /// <summary>Covers connecting and the response headers. Lines may arrive at any time after that.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private readonly HttpClient _client = connector.CreateStreamingClient(leader, Defaults.HeartbeatPeriod);
    private HttpResponseMessage? _response;
    private Stream? _lines;

    /// <summary>Why the log is incomplete; empty if it is complete or has not ended yet.</summary>
    public string GapReason { get; private set; } = "";

    public async Task OpenAsync(ILookup<NodeId, TaskId> tasks, LogOptions options, CancellationToken ct)
    {
        var request = new TaskLogsRequest
        {
            Nodes = [.. tasks.Select(node => new NodeTasks { NodeId = node.Key, Tasks = [.. node] })],
            Options = options,
        };
        using var deadline = new Deadline(ResponseTimeout, time, ct);
        try
        {
            _lines = await PostAsync(RecordSerializer.Serialize(request), deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            GapReason = $"no logs: the manager at {leader} did not respond within {ResponseTimeout.TotalSeconds:0} s";
        }
        catch (Exception e) when (!ct.IsCancellationRequested && e is HttpRequestException or IOException)
        {
            GapReason = $"no logs: {PeerException.FindIn(e)?.Message ?? e.Message}";
        }
    }

    /// <returns>null at the end, and after a failure, which sets <see cref="GapReason"/></returns>
    public async Task<LogLine?> NextAsync(CancellationToken ct)
    {
        if (_lines is null)
            return null;
        try
        {
            var message = await FrameStream.ReadFrameAsync<LogMessage>(_lines, FrameLimits.Log, ct);
            if (message is null)
                GapReason = $"the log stream from the manager at {leader} was interrupted";
            return message as LogLine;
        }
        catch (Exception e) when (!ct.IsCancellationRequested
            && e is HttpRequestException or IOException or InvalidDataException)
        {
            GapReason = $"the log stream from the manager at {leader} was interrupted: {e.Message}";
            return null;
        }
    }

    public void Dispose()
    {
        _response?.Dispose();
        _client.Dispose();
    }

    private async Task<Stream> PostAsync(byte[] body, CancellationToken ct)
    {
        using var request = ClusterConnector.Request(
            HttpMethod.Post, ClusterPaths.ManagerLogs, new ByteArrayContent(body));
        _response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
        return _response.IsSuccessStatusCode
            ? await _response.Content.ReadAsStreamAsync(ct)
            : throw new IOException(
                $"the manager at {leader} refused the request: {await ErrorBody.ReadAsync(_response, ct)}");
    }
}
