namespace Orchestrator.NodeAgent.Traffic;

/// <summary>Computes a node's request rates. Counts arrivals, because completions drop under overload.</summary>
internal sealed class RequestArrivals
{
    /// <summary>The cumulative request counters of the last reading, by proxy process and service.</summary>
    private Dictionary<(string Proxy, ServiceId Service), ServiceLoad> _counters = [];
    private string[] _knownProxies = [];
    private string[] _servingProxies = [];
    private TimeSpan? _readAt;

    /// <param name="now">a monotonic timestamp</param>
    /// <returns>null if the rates are unknown: a proxy has no earlier sample, has crashed, or omits its load</returns>
    public ImmutableArray<RequestSample>? Add(ImmutableArray<ProxyReport> reports, TimeSpan now)
    {
        var (previousCounters, seconds) = (_counters, (now - _readAt)?.TotalSeconds ?? 0);
        var loads = reports
            .SelectMany(report => report.Load?.Services ?? [], (report, load) => (Proxy: report.Instance, Load: load))
            .ToArray();
        // A proxy missing from the last sample has no baseline: it may have run for days and failed to respond once.
        var hasBaseline = (reports.IsEmpty || seconds > 0) && loads.All(item => _knownProxies.Contains(item.Proxy));
        var hasRates = hasBaseline && IsComplete(reports);
        _counters = loads.ToDictionary(item => (item.Proxy, item.Load.Service), item => item.Load);
        _knownProxies = [.. reports.Select(report => report.Instance)];
        _servingProxies = [.. reports.Where(report => !report.IsDraining).Select(report => report.Instance)];
        _readAt = now;
        if (!hasRates)
            return null;
        var samples = loads.GroupBy(item => item.Load.Service).Select(service => new RequestSample
        {
            ServiceId = service.Key,
            PerSecond = service.Sum(item => Increase(item.Proxy, item.Load)) / seconds,
            InFlight = service.Sum(item => item.Load.InFlight),
            Responses = service.Select(item => ResponsesOf(item.Proxy, item.Load)).Aggregate(ResponseRates.Sum),
        });
        ImmutableArray<RequestSample> busy =
        [
            .. samples.Where(sample =>
                sample.PerSecond > 0 || sample.InFlight > 0 || sample.Responses?.Buckets.Sum() > 0),
        ];
        return busy.Length <= UsageReport.MaxRows ? busy : null;

        // A counter that has decreased was reset to zero.
        long Increase(string proxy, ServiceLoad load)
        {
            var earlier = previousCounters.GetValueOrDefault((proxy, load.Service))?.Admitted ?? 0;
            return earlier <= load.Admitted ? load.Admitted - earlier : load.Admitted;
        }

        ResponseRates? ResponsesOf(string proxy, ServiceLoad load) => load.Responses is { } total
            ? ResponseRates.Of(
                total.Since(previousCounters.GetValueOrDefault((proxy, load.Service))?.Responses), seconds)
            : null;
    }

    /// <summary>Every proxy that is not draining reports its load, and no serving proxy has disappeared.</summary>
    private bool IsComplete(ImmutableArray<ProxyReport> reports) =>
        reports.All(report => report.Load is not null || report.IsDraining)
        && _servingProxies.All(instance => reports.Any(report => report.Instance == instance));
}
