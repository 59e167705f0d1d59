using Orchestrator.NodeAgent.Gateway.Proxy.Matching;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

internal sealed class ProxyState(string instance, TimeProvider time)
{
    public volatile bool IsDraining;

    private readonly Lock _applying = new();
    private volatile ProxyTable _table = ProxyTable.Empty;
    private long _unrouted;

    public ProxyTable Table => _table;

    public HealthEndpoint Health { get; } = new(time);

    public void Apply(ProxyConfig config)
    {
        lock (_applying)
        {
            var before = _table;
            _table = before.Next(config, time);
            foreach (var (id, upstream) in before.Upstreams)
                if (!_table.Upstreams.ContainsKey(id))
                    upstream.Close();
        }
    }

    public void CountUnrouted() => Interlocked.Increment(ref _unrouted);

    public ProxyReport Report(ProxyRequest request)
    {
        var table = _table;
        var upstreams = request.WantsTraffic ? table.Upstreams.Values.ToArray() : [];
        var now = time.GetTimestamp();
        return new ProxyReport
        {
            Instance = instance,
            IsDraining = IsDraining,
            AwaitsLoadBalancer = Health.AwaitsLoadBalancer,
            FailingRoutes = [.. table.Upstreams.Values.SelectMany(upstream => upstream.Failures.Failing)],
            ErringServices = [.. table.Upstreams.Where(pair => pair.Value.ErrorRate.IsHigh).Select(pair => pair.Key)],
            Problems = [.. table.Certificates.Problems],
            Requests = [.. upstreams.SelectMany(upstream => upstream.Counters.Requests())],
            Attempts = [.. upstreams.SelectMany(upstream => upstream.Counters.Attempts())],
            Ejected = [.. upstreams.SelectMany(upstream => upstream.Pool.Ejected(now))],
            Unrouted = Interlocked.Read(ref _unrouted),
            Load = !request.WantsLoad ? null : new ProxyLoad
            {
                Services =
                [
                    .. table.Upstreams.Values.Select(item => item.Load)
                        .Where(load => load.Admitted > 0 || load.Responses!.Total() > 0),
                ],
            },
        };
    }
}
