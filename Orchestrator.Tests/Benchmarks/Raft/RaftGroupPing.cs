using System.Diagnostics;
using System.Net;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>
/// Measures round trips to a manager's cluster port over a persistent mutual TLS connection. It uses the peer-links
/// request, which the manager serves from memory.
/// </summary>
internal static class RaftGroupPing
{
    private static readonly int Warmup = BenchmarkSize.Of(300, smoke: 1);
    private static readonly int Rounds = BenchmarkSize.Of(1001, smoke: 3);
    private static readonly TimeSpan RunTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The median, in milliseconds.</summary>
    /// <param name="member">which of the other members</param>
    public static async Task<double> MeasureAsync(RaftGroupHost group, GroupMember member)
    {
        using var limit = new CancellationTokenSource(RunTimeout);
        // A second certificate for the in-process manager: unknown clients get no response.
        using var identity = group.Issue(group.Self, NodeRole.Manager);
        var connector = ClusterConnector.ForNode(new LiveIdentity(identity), TimeProvider.System);
        using var client = new HttpClient(connector.CreateHandler())
        {
            BaseAddress = new Uri($"https://{member.Address}"),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var times = new List<double>();
        for (var round = 0; round < Warmup + Rounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            await client.GetByteArrayAsync(new Uri(PeerLinks.Path, UriKind.Relative), limit.Token);
            if (round >= Warmup)
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
        return Figures.Median(times);
    }
}
