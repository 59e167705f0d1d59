using System.Diagnostics.Metrics;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>The requests that this node's proxies have served. Each node reports its own.</summary>
internal sealed class TrafficGauges
{
    private readonly ApiContext _context;
    private volatile TrafficTotals? _last;

    public TrafficGauges(Meter meter, ApiContext context)
    {
        _context = context;
        Counter("swarmnet_http_requests_total", "Requests by the status that the caller received", totals =>
            from row in totals.Requests
            from status in Enumerable.Range(1, RequestSums.StatusClasses)
            select new Measurement<long>(
                row.Value.Statuses.ElementAtOrDefault(status - 1),
                [.. LabelsOf(row.Key), Label("status", $"{status}xx")]));
        Counter("swarmnet_http_retries_total", "Attempts that were repeated on another task",
            totals => totals.Requests.Select(row => new Measurement<long>(row.Value.Retries, LabelsOf(row.Key))));
        Counter("swarmnet_http_limited_requests_total", "Requests refused by a rate or concurrency limit",
            totals => totals.Requests.Select(row => new Measurement<long>(row.Value.Limited, LabelsOf(row.Key))));
        Counter("swarmnet_http_unrouted_requests_total", "Requests to the gateway that matched no route",
            totals => [new(totals.Unrouted, Node)]);
        Gauge("swarmnet_http_ejected_tasks", "Tasks that this node's circuit breaker has ejected", totals =>
            totals.Ejected.Select(row =>
                new Measurement<long>(row.Value, [.. StateGauges.LabelsOf(row.Key.Namespace, row.Key.Name), Node])));
        Gauge("swarmnet_http_connections", "Open client connections of this node's proxies",
            totals => [new(totals.Connections, Node)]);

        void Gauge(string name, string help, Func<TrafficTotals, IEnumerable<Measurement<long>>> read) =>
            meter.CreateObservableGauge(name, () => _last is { } totals ? read(totals) : [], null, help);

        void Counter(string name, string help, Func<TrafficTotals, IEnumerable<Measurement<long>>> read) =>
            meter.CreateObservableCounter(name, () => _last is { } totals ? read(totals) : [], null, help);
    }

    private KeyValuePair<string, object?> Node => Label("node", _context.Node.Engine.Hostname);

    /// <summary>Reads the proxies; the instruments report the last reading.</summary>
    public async Task SampleAsync(CancellationToken ct) => _last = await _context.Node.ReadTrafficAsync(ct);

    /// <summary>.NET has no observable histogram, so this one bypasses the meter.</summary>
    public void WriteDurations(MetricText text)
    {
        foreach (var (series, counters) in _last?.Requests ?? [])
        {
            var buckets = Enumerable.Range(0, RequestCounters.Bounds.Length + 1);
            long[] counts = [.. buckets.Select(index => counters.Buckets.ElementAtOrDefault(index))];
            text.AddHistogram("swarmnet_http_request_duration_seconds", "Time to the response headers, with retries",
                RequestCounters.Bounds, counts, counters.Seconds, LabelsOf(series));
        }
    }

    /// <summary><c>via</c> distinguishes the gateway from a service that is named <c>gateway</c>.</summary>
    private KeyValuePair<string, object?>[] LabelsOf(TrafficSeries series) =>
    [
        .. StateGauges.LabelsOf(series.Namespace, series.Service), Label("caller", series.Caller),
        Label("via", series.IsGateway ? "gateway" : "mesh"), Node,
    ];
}
