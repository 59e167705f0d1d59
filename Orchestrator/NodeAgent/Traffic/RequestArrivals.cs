namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Computes a node's request rates. Counts arrivals, because completions drop under overload.</summary>
internal sealed class RequestArrivals
{
    /// <summary>The cumulative request counters of the last reading, by proxy process and service.</summary>
    private Dictionary<(string Proxy, ServiceId Service), long> _counters = [];
    private string[] _knownProxies = [];
    private string[] _serving = [];
    private TimeSpan? _readAt;

    /// <param name="now">a monotonic timestamp</param>
    /// <returns>null if the rates are unknown: a proxy has no earlier sample, has crashed, or is version 0.2</returns>
    public ImmutableArray<RequestSample>? Add(ImmutableArray<ProxyReport> reports, TimeSpan now)
    {
        var (before, seconds) = (_counters, (now - _readAt)?.TotalSeconds ?? 0);
        var rows = reports.SelectMany(report => report.Load?.Services ?? [], (proxy, load) => (proxy.Instance, load))
            .ToArray();
        // A proxy missing from the last sample has no baseline: it may have run for days and failed to respond once.
        var hasBaseline = (reports.IsEmpty || seconds > 0) && rows.All(row => _knownProxies.Contains(row.Instance));
        var hasRates = hasBaseline && IsComplete(reports);
        _counters = rows.ToDictionary(row => (row.Instance, row.load.Service), row => row.load.Admitted);
        _knownProxies = [.. reports.Select(proxy => proxy.Instance)];
        (_readAt, _serving) = (now, [.. reports.Where(proxy => !proxy.IsDraining).Select(proxy => proxy.Instance)]);
        if (!hasRates)
            return null;
        ImmutableArray<RequestSample> samples =
        [
            .. rows.GroupBy(row => row.load.Service, (service, same) => new RequestSample
                {
                    ServiceId = service,
                    PerSecond = same.Sum(row => Increase(row.Instance, row.load)) / seconds,
                    InFlight = same.Sum(row => row.load.InFlight),
                })
                .Where(sample => sample.PerSecond > 0 || sample.InFlight > 0),
        ];
        return samples.Length <= UsageReport.MaxRows ? samples : null;

        // A counter that has decreased was reset to zero.
        long Increase(string proxy, ServiceLoad load)
        {
            var earlier = before.GetValueOrDefault((proxy, load.Service));
            return earlier <= load.Admitted ? load.Admitted - earlier : load.Admitted;
        }
    }

    /// <summary>Every proxy that is not draining reports its load, and no serving proxy has disappeared.</summary>
    private bool IsComplete(ImmutableArray<ProxyReport> reports) =>
        reports.All(report => report.Load is not null || report.IsDraining)
        && _serving.All(instance => reports.Any(report => report.Instance == instance));
}
