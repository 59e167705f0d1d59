using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

/// <summary>Counts the consecutive server errors and timeouts of each route of one service.</summary>
internal sealed class RouteFailures(TimeProvider time)
{
    private const int Threshold = 5;

    /// <summary>Failures expire, because a route without further requests would otherwise stay failing.</summary>
    private static readonly TimeSpan Expiry = TimeSpan.FromMinutes(10);

    /// <summary>A client that disconnects without a response after this long counts as a timeout.</summary>
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(3);

    private ImmutableDictionary<string, Streak> _streaks = ImmutableDictionary<string, Streak>.Empty;

    /// <inheritdoc cref="ProxyReport.FailingRoutes"/>
    public IEnumerable<string> Failing =>
        Volatile.Read(ref _streaks).Where(pair => pair.Value.Count >= Threshold && IsRecent(pair.Value))
            .Select(pair => pair.Key);

    public void Record(HttpRoute route, int status, TimeSpan duration)
    {
        var clientClosed = status == LocalReply.ClientClosed.Status;
        // These two statuses reject one request, such as a scanner's.
        if (status is StatusCodes.Status501NotImplemented or StatusCodes.Status505HttpVersionNotsupported
            || (clientClosed && duration < ClientTimeout))
            return;
        if (clientClosed || status >= StatusCodes.Status500InternalServerError)
            ImmutableInterlocked.AddOrUpdate(
                ref _streaks, GatewayOptions.NameOf(route), _ => new Streak(1, time.GetTimestamp()),
                (_, last) => new Streak(IsRecent(last) ? Math.Min(Threshold, last.Count + 1) : 1, time.GetTimestamp()));
        else if (!Volatile.Read(ref _streaks).IsEmpty)
            ImmutableInterlocked.TryRemove(ref _streaks, GatewayOptions.NameOf(route), out _);
    }

    public void Clear() => Volatile.Write(ref _streaks, ImmutableDictionary<string, Streak>.Empty);

    private bool IsRecent(Streak streak) => time.GetElapsedTime(streak.LastAt) < Expiry;

    private sealed record Streak(int Count, long LastAt);
}
