using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>A site, which is a service with a domain, is down if none of its tasks accepts a connection.</summary>
/// <param name="IsRemoteSiteDown">at least one site whose tasks were all on other nodes is down</param>
internal readonly record struct SiteReachability(bool AreAllDown, bool IsRemoteSiteDown);

/// <summary>While the managers are unreachable, tests whether the proxy's last known tasks are reachable.</summary>
internal sealed class BackendProbe(TimeProvider time)
{
    /// <summary>Allows one retransmission of a lost SYN.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task<SiteReachability>? _probe;
    private SiteReachability? _lastResult;
    private ProxyTable? _table;
    private long _startedAt;

    /// <summary>Returns the cached result, so that health checks do not time out. Only a new table waits.</summary>
    public ValueTask<SiteReachability> ReadAsync(ProxyTable table)
    {
        lock (_lock)
        {
            if (!ReferenceEquals(table, _table))
                (_table, _probe, _lastResult) = (table, null, null);
            if (_probe is { IsCompletedSuccessfully: true })
                _lastResult = _probe.Result;
            if (_probe is null || (_probe.IsCompleted && time.GetElapsedTime(_startedAt) >= Interval))
                (_startedAt, _probe) = (time.GetTimestamp(), ProbeAsync(table));
            return _lastResult is { } last ? new(last) : new(_probe);
        }
    }

    private async Task<SiteReachability> ProbeAsync(ProxyTable table)
    {
        var sites = table.Upstreams.Values.Select(upstream => upstream.Service)
            .Where(service => !service.Http.Routes.IsEmpty && !service.Tasks.IsEmpty).ToArray();
        var results = await Task.WhenAll(sites.Select(site => IsReachableAsync(site, table.SourceAddress)));
        var down = sites.Where((_, index) => !results[index]).ToArray();
        return new SiteReachability(
            AreAllDown: down.Length > 0 && down.Length == sites.Length,
            IsRemoteSiteDown: down.Any(site => site.Tasks.All(task => task.IsRemote)));
    }

    private async Task<bool> IsReachableAsync(ProxyService site, IPAddress? source)
    {
        using var limit = new CancellationTokenSource(ConnectTimeout, time);
        var isReachable = false;
        await foreach (var attempt in Task.WhenEach(
            site.Tasks.Select(task => AcceptsAsync(site, task, source, limit.Token))))
        {
            isReachable |= await attempt;
            if (isReachable)
                await limit.CancelAsync();
        }
        return isReachable;
    }

    private static async Task<bool> AcceptsAsync(
        ProxyService site, ProxyTask task, IPAddress? source, CancellationToken ct)
    {
        var own = site.Http.Revisions.FirstOrDefault(revision => revision.Revision == task.Revision)
            ?? site.Http.Revisions.FirstOrDefault();
        var port = (own?.Routes ?? site.Http.Routes).Select(route => route.Port).Append(task.HttpPort)
            .FirstOrDefault(number => number > 0);
        if (port == 0 || task.IsSuspended)
            return true; // the task has no known port or is suspended, so a refused connection would prove nothing
        try
        {
            await using var connection =
                await ProxySockets.ConnectAsync(new IPEndPoint(IPAddress.Parse(task.Address), port), source, ct);
            return true;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            return false;
        }
    }
}
