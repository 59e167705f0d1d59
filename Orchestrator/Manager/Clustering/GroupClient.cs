using System.Net;
using System.Net.Http.Headers;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Clustering;

/// <summary>Sends Raft membership requests. Tries each manager, and follows their leader hints first.</summary>
internal sealed class GroupClient(ClusterConnector connector, TimeProvider time)
{
    private const int MaxResponseBytes = 16 * 1024;

    /// <summary>Managers contacted per round, so that a chain of leader hints ends.</summary>
    private const int MaxContacted = 32;

    /// <summary>Per manager. The leader may need four seconds to find that it cannot reach a joining member.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(6);

    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2));

    public Randomness Randomness { private get; init; } = new();

    /// <summary>Total timeout of a request, including retries. It spans several elections.</summary>
    public TimeSpan TotalTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <param name="managers">the last known manager addresses, <c>ip:port</c></param>
    /// <exception cref="GroupException">no leader responds, or the leader rejects the request</exception>
    public Task<RaftGroup> RequestGroupAsync(IEnumerable<string> managers, CancellationToken ct) =>
        TryAllAsync(() => ClusterConnector.Request(HttpMethod.Get, GroupPaths.Group), [.. managers], ct);

    /// <summary>Completes when the leader has admitted the member at its address. Idempotent.</summary>
    /// <inheritdoc cref="RequestGroupAsync"/>
    public Task<RaftGroup> JoinAsync(IEnumerable<string> managers, RaftJoinRequest request, CancellationToken ct)
    {
        var body = RecordSerializer.Serialize(request);
        return TryAllAsync(() => ClusterConnector.Request(HttpMethod.Post, GroupPaths.Join, new ByteArrayContent(body)
        {
            Headers = { ContentType = new MediaTypeHeaderValue(ClusterPaths.BodyType) },
        }), [.. managers], ct);
    }

    private async Task<RaftGroup> TryAllAsync(
        Func<HttpRequestMessage> request, string[] managers, CancellationToken ct)
    {
        if (managers.Length == 0)
            throw new GroupException(GroupFailure.NoLeader, "this node knows no other manager of the cluster");
        using var deadline = new Deadline(TotalTimeout, time, ct);
        var problem = "no manager responded";
        try
        {
            for (var round = 1; ; round++)
            {
                var reply = await RoundAsync(request, managers, deadline.Token);
                if (reply.Group is { } group)
                    return group;
                problem = reply.Problem;
                await Task.Delay(RetryBackoff.Delay(round, Randomness.Next()), time, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new GroupException(GroupFailure.NoLeader, "no leader responded within "
                + $"{TotalTimeout.TotalSeconds:0.#} s; last error: {problem}");
        }
    }

    private async Task<Reply> RoundAsync(Func<HttpRequestMessage> request, string[] managers, CancellationToken ct)
    {
        var waiting = new Stack<string>(managers.Reverse());
        var contacted = new HashSet<string>(StringComparer.Ordinal);
        var last = new Reply(null, "no manager responded");
        while (contacted.Count < MaxContacted && waiting.TryPop(out var manager))
        {
            if (!contacted.Add(manager))
                continue;
            using var message = request();
            last = await TryOneAsync(message, manager, ct);
            if (last.Group is not null)
                break;
            if (IPEndPoint.TryParse(last.Leader, out var leader) && leader.Port > 0)
                waiting.Push(leader.ToString());
        }
        return last;
    }

    private async Task<Reply> TryOneAsync(HttpRequestMessage request, string manager, CancellationToken ct)
    {
        using var deadline = new Deadline(CallTimeout, time, ct);
        try
        {
            using var client = connector.CreateClient(Timeout.InfiniteTimeSpan, MaxResponseBytes);
            client.BaseAddress = new Uri($"https://{manager}");
            using var response = await client.SendAsync(request, deadline.Token);
            return await ReadAsync(response, manager, deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return new Reply(null, $"the manager at {manager} did not respond within {CallTimeout.TotalSeconds:0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or FormatException or InvalidDataException)
        {
            return new Reply(null, PeerException.FindIn(e)?.Message ?? $"the manager at {manager}: {e.Message}");
        }
    }

    private static async Task<Reply> ReadAsync(HttpResponseMessage response, string manager, CancellationToken ct)
    {
        if (response.IsSuccessStatusCode)
            return new Reply(RecordSerializer.Deserialize<RaftGroup>(await response.Content.ReadAsByteArrayAsync(ct)));
        var reason = (await response.Content.ReadAsStringAsync(ct)).Trim();
        var problem = $"the manager at {manager} refused the request: "
            + (reason.Length > 0 ? reason : $"status {(int)response.StatusCode}");
        return response.StatusCode switch
        {
            HttpStatusCode.ServiceUnavailable => new Reply(null, problem,
                response.Headers.TryGetValues(ClusterPaths.LeaderHeader, out var leader) ? leader.First() : ""),
            HttpStatusCode.Gone => throw new GroupException(GroupFailure.Removed, problem),
            _ => throw new GroupException(GroupFailure.Rejected, problem),
        };
    }

    /// <param name="Group">null if this manager failed; another one may succeed</param>
    /// <param name="Leader">the leader hint; empty if there is none</param>
    private readonly record struct Reply(RaftGroup? Group, string Problem = "", string Leader = "");
}
