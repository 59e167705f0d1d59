namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Sums the counters of a node's proxy processes, so that totals do not fall when a proxy is replaced.
/// Requests between a proxy's last reading and its exit are lost. Each increase feeds three aggregates: Prometheus
/// series (<see cref="Totals"/>), a sliding window (<see cref="Recent"/>), and first attempts, without retries, per
/// service revision (<see cref="Attempts"/>). Not thread-safe.</summary>
/// <param name="firstReadingIsBaseline">set if the proxies ran before the daemon restarted; Prometheus would read their
/// earlier counts as an increase</param>
internal sealed class TrafficAccumulator(bool firstReadingIsBaseline)
{
    public static readonly TimeSpan MaxWindow = TimeSpan.FromSeconds(30);

    /// <summary>The minimum length of the sliding window's intervals, which bounds their number.</summary>
    private static readonly TimeSpan Resolution = TimeSpan.FromSeconds(5);

    /// <summary>How long idle counters are kept, and the last report of a missing proxy, which may return.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, Timestamped<ProxyReport>> _proxies = new(StringComparer.Ordinal);
    private readonly Dictionary<TrafficSeries, Timestamped<RequestCounters>> _series = [];
    private readonly Dictionary<(ServiceId, ulong Revision), Timestamped<AttemptCounters>> _attempts = [];
    private readonly List<Interval> _intervals = [];
    private ImmutableArray<ProxyReport> _latestReports = [];
    private ImmutableArray<ProxyService> _services = [];
    private TimeSpan? _lastReadingAt;
    private long _unroutedRequests;

    /// <summary>The time that <see cref="Recent"/> covers; zero if no earlier reading is recent enough.</summary>
    public TimeSpan Window => _intervals is [var oldest, ..] ? _lastReadingAt!.Value - oldest.At : TimeSpan.Zero;

    public bool HasProxy => !_latestReports.IsEmpty;

    /// <summary>The tasks that a circuit breaker has taken out of load balancing.</summary>
    public ImmutableArray<TaskId> Ejected =>
        [.. _latestReports.Where(report => !report.IsDraining).SelectMany(report => report.Ejected).Distinct()];

    public IEnumerable<AttemptCounters> Attempts => _attempts.Values.Select(counters => counters.Value);

    /// <param name="now">the time of a monotonic clock</param>
    public void Add(ImmutableArray<ProxyReport> reports, ProxyConfig config, TimeSpan now)
    {
        var names = new SeriesNames(config);
        // This reading's increases happened since the previous reading, so a new interval starts at that time.
        if (_lastReadingAt is { } last && (_intervals.Count == 0 || last - _intervals[^1].At >= Resolution))
            _intervals.Add(new([], last));
        foreach (var report in reports)
        {
            var before = _proxies.GetValueOrDefault(report.Instance)?.Value
                ?? (firstReadingIsBaseline && _lastReadingAt is null ? report : new ProxyReport());
            AddRequests(report, before, names, now);
            AddAttempts(report, before, now);
            _unroutedRequests += Math.Max(0, report.Unrouted - before.Unrouted);
            _proxies[report.Instance] = new(report, now);
        }
        (_latestReports, _services, _lastReadingAt) = (reports, config.Services, now);
        _intervals.RemoveAll(interval => now - interval.At > MaxWindow);
        Expire(_proxies, now, _ => false);
        Expire(_attempts, now, _ => false);
        Expire(_series, now, names.Exists);
    }

    /// <summary>Sums the window's requests by service and caller. An idle pair is listed with zero counts.</summary>
    public ImmutableArray<RequestCounters> Recent()
    {
        var zeros = _latestReports.SelectMany(report => report.Requests)
            .Select(counters => new RequestCounters { Service = counters.Service, Caller = counters.Caller });
        var all = zeros.Concat(_intervals.SelectMany(interval => interval.Requests.Values));
        return [.. all.GroupBy(item => (item.Service, item.Caller), (_, group) => group.Aggregate(RequestSums.Plus))];
    }

    /// <returns>null if the node has no proxy and no recent requests</returns>
    public TrafficTotals? Totals()
    {
        if (!HasProxy && _series.Count == 0)
            return null;
        var ejected = Ejected.ToHashSet();
        var ejectedCounts = _services.DistinctBy(service => (service.Namespace, service.Name))
            .Select(service => KeyValuePair.Create(service, service.Tasks.Count(task => ejected.Contains(task.Id))));
        return new TrafficTotals(
            [.. _series.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Value))], [.. ejectedCounts],
            _latestReports.Sum(report => report.Connections), _unroutedRequests);
    }

    private void AddRequests(ProxyReport report, ProxyReport before, SeriesNames names, TimeSpan now)
    {
        var earlier = before.Requests.ToLookup(counters => (counters.Service, counters.Caller));
        foreach (var counters in report.Requests)
        {
            var key = (counters.Service, counters.Caller);
            var increase = counters.Since(earlier[key].FirstOrDefault());
            var isIdle = increase is { Retries: 0, Limited: 0, Seconds: 0 } // Limited counts rate-limited requests
                && increase.Total() == 0 && increase.Buckets.Sum() == 0;
            if (!isIdle && _intervals is [.., { Requests: var newest }])
                newest[key] = increase.Plus(newest.GetValueOrDefault(key));
            if (names.Of(counters) is not { } series)
                continue;
            // Idle counters create a missing series, but do not delay the expiry of an existing one.
            if (!isIdle || (!_series.ContainsKey(series) && names.Exists(series)))
                _series[series] = new(increase.Plus(_series.GetValueOrDefault(series)?.Value), now);
        }
    }

    private void AddAttempts(ProxyReport report, ProxyReport before, TimeSpan now)
    {
        var earlier = before.Attempts.ToLookup(counters => (counters.Service, counters.Revision));
        foreach (var counters in report.Attempts)
        {
            var key = (counters.Service, counters.Revision);
            var increase = AttemptTally.Of(counters).Since(AttemptTally.Of(earlier[key].FirstOrDefault()));
            if (increase == default)
                continue;
            var total = increase.Plus(AttemptTally.Of(_attempts.GetValueOrDefault(key)?.Value));
            _attempts[key] = new(counters with { Attempts = total.Attempts, Failures = total.Failures }, now);
        }
    }

    private static void Expire<TKey, T>(Dictionary<TKey, Timestamped<T>> items, TimeSpan now, Func<TKey, bool> isKept)
        where TKey : notnull
    {
        foreach (var (key, item) in items)
            if (now - item.At > Retention && !isKept(key))
                items.Remove(key);
    }

    private sealed record Timestamped<T>(T Value, TimeSpan At);

    private sealed record Interval(Dictionary<(ServiceId, string Caller), RequestCounters> Requests, TimeSpan At);

    private sealed class SeriesNames(ProxyConfig config)
    {
        private readonly ILookup<ServiceId, ProxyService> _byId = config.Services.ToLookup(service => service.Id);

        private readonly ILookup<string, ProxyCaller> _callers =
            config.Callers.ToLookup(caller => caller.Service.Value, StringComparer.Ordinal);

        private readonly HashSet<string> _fullNames =
        [
            .. config.Services.Select(service => FullName(service.Namespace, service.Name)),
            .. config.Callers.Select(caller => FullName(caller.Namespace, caller.Name)),
        ];

        /// <returns>null for a removed service</returns>
        public TrafficSeries? Of(RequestCounters counters)
        {
            if (_byId[counters.Service].FirstOrDefault() is not { } service)
                return null;
            var isGateway = counters.Caller == RequestCounters.GatewayCaller;
            var name = isGateway ? counters.Caller : CallerName(counters.Caller, service);
            return new TrafficSeries(service.Namespace, service.Name, name, isGateway);
        }

        public bool Exists(TrafficSeries series) => _fullNames.Contains(FullName(series.Namespace, series.Service))
            && (series.IsGateway || _fullNames.Contains(series.Caller)
                || _fullNames.Contains(FullName(series.Namespace, series.Caller)));

        private string CallerName(string callerId, ProxyService service)
        {
            if (_callers[callerId].FirstOrDefault() is not { } caller)
                return RequestCounters.UnknownCaller;
            return caller.Namespace == service.Namespace ? caller.Name : FullName(caller.Namespace, caller.Name);
        }

        private static string FullName(string ns, string name) => $"{Namespaces.FromStored(ns)}/{name}";
    }
}
