using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>Learns of a new leader from another manager, long before a ping to a crashed leader times out.</summary>
/// <remarks>A slow leader keeps the session: only a higher term counts as a change.</remarks>
internal sealed partial class LeaderWatch(AgentContext agent, ManagerList managers, ClusterConnector connector)
{
    /// <summary>The backoff between unreachable managers. It only delays detection.</summary>
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(5));

    private readonly ILogger _log = agent.Loggers.For("Agents.Sessions.LeaderWatch");

    /// <param name="manager">the session's manager, as <c>ip:port</c></param>
    /// <param name="term">that manager's term</param>
    /// <returns><c>ip:port</c> of the new leader</returns>
    public async Task<string> WaitForChangeAsync(string manager, ulong term, CancellationToken ct)
    {
        // Spread the nodes across the managers.
        var first = (int)(agent.Randomness.Next() * ushort.MaxValue);
        for (var attempts = 1; ; attempts++)
        {
            var others = managers.Known.Remove(manager);
            if (others.Length > 0)
            {
                var leaderInfo = await TryQueryAsync(others[(first + attempts) % others.Length], term, ct);
                if (leaderInfo?.Term > term && LeaderHint.Parse(leaderInfo.Address) is { Length: > 0 } leader
                    && leader != manager)
                    return leader;
            }
            await Task.Delay(RetryBackoff.Delay(attempts, agent.Randomness.Next()), agent.Clock, ct);
        }
    }

    private async Task<LeaderInfo?> TryQueryAsync(string other, ulong term, CancellationToken ct)
    {
        try
        {
            using var client = connector.CreateStreamingClient(other, managers.PingInterval);
            client.MaxResponseContentBufferSize = 4 * 1024;
            client.DefaultRequestVersion = HttpVersion.Version20;
            client.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
            var path = new Uri($"{ClusterPaths.Leader}?{ClusterPaths.AfterTerm}={term}", UriKind.Relative);
            using var response = await client.GetAsync(path, ct);
            return response.IsSuccessStatusCode
                ? RecordSerializer.Deserialize<LeaderInfo>(await response.Content.ReadAsByteArrayAsync(ct))
                : throw new IOException(await ErrorBody.ReadAsync(response, ct));
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException)
        {
            LogQueryFailed(other, PeerException.FindIn(e)?.Message ?? e.Message);
            return null;
        }
    }

    [LoggerMessage(Level = LogLevel.Debug,
        Message = "cannot get the current leader from the manager at {Manager}: {Error}")]
    private partial void LogQueryFailed(string manager, string error);
}
