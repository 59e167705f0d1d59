using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>The sum of the nodes' request rates, for all namespaces. Its size does not grow with the number of nodes.
/// A caller is the service or gateway that has sent the requests.</summary>
internal sealed class ClusterTraffic
{
    public const string OtherCaller = "other";

    private const int MaxListedNodes = 5;

    private readonly Dictionary<(ServiceId Service, string Caller), RateSum> _edges = [];
    private readonly HashSet<TaskId> _ejected = [];
    private readonly SortedSet<string> _missing = new(StringComparer.Ordinal);
    private double? _shortestWindow;

    public void Add(Node node, NodeTraffic traffic)
    {
        if (traffic.Error.Length > 0)
            _missing.Add($"the traffic of node {node.Description.Hostname} is missing: {traffic.Error}");
        _ejected.UnionWith(traffic.Ejected);
        if (!traffic.Requests.IsEmpty)
            _shortestWindow = Math.Min(_shortestWindow ?? double.MaxValue, Math.Round(traffic.Window.TotalSeconds, 1));
        foreach (var row in traffic.Requests)
        {
            var sum = _edges.GetOrAdd((row.Service, row.Caller), _ => new RateSum());
            if (traffic.Window > TimeSpan.Zero)
                sum.Add(row, traffic.Window.TotalSeconds);
        }
    }

    /// <param name="state">the API client's view: other services are omitted, or appear as anonymous callers</param>
    public TrafficDto ToDto(StateSnapshot state)
    {
        var edges = _edges.ToLookup(edge => edge.Key.Service, edge => (edge.Key.Caller, Rates: edge.Value));
        var ejected = _ejected.Select(state.Task).OfType<ServiceTask>().ToLookup(task => task.ServiceId, state.NameOf);
        var services = state.Services.Values.Where(service => GatewayRules.UsesProxy(service.Spec))
            .OrderBy(service => service.Spec.Name, StringComparer.Ordinal)
            .Select(service => new ServiceTrafficDto
            {
                Id = service.Id.Value,
                Name = service.Spec.Name,
                Rates = RateSum.ToDto([.. edges[service.Id].Select(edge => edge.Rates)]),
                Callers = [.. ByCaller(state, edges[service.Id])],
                EjectedTasks = [.. ejected[service.Id].Order(StringComparer.Ordinal)],
            });
        var warnings = _missing.Take(MaxListedNodes).ToList();
        if (_missing.Count > MaxListedNodes)
            warnings.Add($"the traffic of {_missing.Count - MaxListedNodes} more nodes is missing");
        return new TrafficDto { Services = [.. services], WindowSeconds = _shortestWindow, Warnings = warnings };
    }

    private static IEnumerable<CallerTrafficDto> ByCaller(
        StateSnapshot state, IEnumerable<(string Caller, RateSum Rates)> edges) => edges
        .GroupBy(edge => CallerOf(state, edge.Caller), edge => edge.Rates)
        .Select(caller => new CallerTrafficDto
        {
            Kind = caller.Key.Kind, Name = caller.Key.Name, Rates = RateSum.ToDto([.. caller]),
        })
        .OrderBy(caller => $"{caller.Kind} {caller.Name}", StringComparer.Ordinal);

    private static (string Kind, string Name) CallerOf(StateSnapshot state, string caller)
    {
        if (caller == RequestCounters.GatewayCaller)
            return (caller, caller);
        return state.Service(new(caller)) is { } service ? ("service", service.Spec.Name) : (OtherCaller, OtherCaller);
    }

    /// <summary>Rates are added instead of counts, because each node has its own window.</summary>
    private sealed class RateSum
    {
        private readonly double[] _buckets = new double[RequestCounters.Bounds.Length + 1];
        private double _requests;
        private double _errors;
        private double _retries;
        private double _limited;

        public static RequestRatesDto ToDto(RateSum[] sums)
        {
            double[] buckets =
                [.. Enumerable.Range(0, RequestCounters.Bounds.Length + 1).Select(i => Of(sum => sum._buckets[i]))];
            return new RequestRatesDto
            {
                Requests = Round(Of(sum => sum._requests)), Errors = Round(Of(sum => sum._errors)),
                Retries = Round(Of(sum => sum._retries)), Limited = Round(Of(sum => sum._limited)),
                P50Ms = Milliseconds(0.5), P95Ms = Milliseconds(0.95), P99Ms = Milliseconds(0.99),
            };

            double Of(Func<RateSum, double> read) => sums.Sum(read);

            double? Milliseconds(double quantile) =>
                RequestSums.Quantile(buckets, quantile) is { } seconds ? Round(seconds * 1000) : null;

            static double Round(double value) => Math.Round(value, 3);
        }

        public void Add(RequestCounters row, double seconds)
        {
            _requests += Rate(row.Statuses.Sum(count => (double)count));
            _errors += Rate(row.Errors());
            _retries += Rate(row.Retries);
            _limited += Rate(row.Limited);
            for (var i = 0; i < Math.Min(_buckets.Length, row.Buckets.Length); i++)
                _buckets[i] += Rate(row.Buckets[i]);

            double Rate(double count) => Math.Max(0, count) / seconds;
        }
    }
}
