using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Usage.History;

/// <summary>Aggregates the leader's usage snapshots into one frame per 10 s step, with a row per time series.
/// Each snapshot is one sample, and a step aggregates several.</summary>
/// <param name="since">where the stored history ends; deployments and OOM kills after it are yet to be recorded</param>
public sealed class UsageRecorder(DateTimeOffset since)
{
    public const int MaxServices = 10_000;
    public const int MaxNodes = 5_000;

    /// <summary>Each service may have a second row for its deployments and scaling.</summary>
    public const int MaxRows = (2 * MaxServices) + MaxNodes;

    /// <summary>Above the service limit, the recorded services are chosen again after this many samples.</summary>
    private const int SamplesPerSelection = 300;

    private readonly Dictionary<ServiceId, ServiceSeries> _services = [];
    private readonly Dictionary<NodeId, MetricAccumulator> _nodes = [];
    private readonly List<HistoryRow> _rows = [];
    private DateTimeOffset _since = since;
    private long? _stepStart;
    private SortedMap<Service>? _servicesAtSelection;
    private int _samplesUntilSelection;

    public int ServiceLimit { get; init; } = MaxServices;

    /// <summary>Ends the current step and returns its frame, if <paramref name="now"/> is outside that step.</summary>
    /// <returns>the start in Unix seconds and the rows, sorted by key and valid until the next call; or null</returns>
    public (long Start, List<HistoryRow> Rows)? TakeFrame(DateTimeOffset now)
    {
        if (_stepStart is not { } start || start == StepStartOf(now))
            return null;
        _rows.Clear();
        foreach (var series in _services.Values)
            series.EndStep(_rows);
        foreach (var (node, sums) in _nodes)
            _rows.Add(sums.ToRow(HistoryRow.KeyOf(node)));
        foreach (var series in _services.Values) // last, because they are left out of a full frame
            series.Responses?.EndStep(_rows);
        _rows.Sort(static (a, b) => a.Key.CompareTo(b.Key));
        _nodes.Clear();
        _stepStart = null;
        return (start, _rows);
    }

    /// <summary>Call <see cref="TakeFrame"/> with the same time first.</summary>
    public void Sample(StateSnapshot state, UsageSnapshot usage, DateTimeOffset now)
    {
        if (usage.Nodes.Count == 0)
            return;
        _stepStart = StepStartOf(now);
        SelectServices(state);
        foreach (var node in usage.Nodes.Values)
            foreach (var task in node.Report.Tasks)
                if (_services.TryGetValue(task.ServiceId, out var series))
                    series.Add(task.Rates);
        foreach (var (id, series) in _services)
            if (state.Service(id) is { } service)
                series.EndSample(state, service, usage, _since, now);
            else
                _services.Remove(id);
        foreach (var node in state.Nodes.Values.Take(MaxNodes))
            if (_nodes.Count < MaxNodes || _nodes.ContainsKey(node.Id))
                SampleNode(node.Id, state, usage.Nodes.GetValueOrDefault(node.Id)?.Report);
        _since = now;
    }

    private static long StepStartOf(DateTimeOffset time) =>
        HistoryTier.Floor(time.ToUnixTimeSeconds(), HistoryTier.Finest.Step);

    private void SampleNode(NodeId node, StateSnapshot state, UsageReport? report)
    {
        ref var sums = ref _nodes.Entry(node);
        if (report is null)
            return;
        sums.Add(UsageMetric.Tasks, state.AllocatedOn(node).Tasks);
        if (!report.LacksRequests)
            sums.Add(UsageMetric.Requests, report.Requests.Sum(static service => service.PerSecond));
        if (report.Host is not { } host)
            return;
        sums.Add(UsageMetric.Cpu, host.Cpu);
        sums.Add(UsageMetric.Memory, host.Memory);
        sums.Add(UsageMetric.NetworkIn, host.NetworkIn);
        sums.Add(UsageMetric.NetworkOut, host.NetworkOut);
    }

    private void SelectServices(StateSnapshot state)
    {
        var services = state.Services;
        if (ReferenceEquals(services, _servicesAtSelection))
            return;
        if (services.Count <= ServiceLimit)
        {
            (_servicesAtSelection, _samplesUntilSelection) = (services, 0);
            foreach (var service in services.Values)
                Track(service.Id);
            return;
        }
        _samplesUntilSelection--;
        if (_samplesUntilSelection > 0)
            return;
        (_servicesAtSelection, _samplesUntilSelection) = (services, SamplesPerSelection);
        var chosen = Preferred(services.Values);
        foreach (var id in _services.Keys)
            if (!chosen.Contains(id))
                _services.Remove(id);
        foreach (var id in chosen)
            Track(id);
    }

    private void Track(ServiceId id) => _services.Entry(id) ??= new ServiceSeries(id);

    /// <summary>Prefers autoscaled services, then the oldest ones, so that every leader chooses the same.</summary>
    private HashSet<ServiceId> Preferred(IEnumerable<Service> services)
    {
        var best = new PriorityQueue<ServiceId, long>(ServiceLimit);
        foreach (var service in services)
        {
            // The heap drops the lowest rank: the newest service that is not autoscaled.
            var rank = (AutoscaleOptions.Policy.IsSet(service.Spec) ? long.MaxValue : 0)
                - service.Meta.CreatedAt.UtcTicks;
            if (best.Count < ServiceLimit)
                best.Enqueue(service.Id, rank);
            else
                best.EnqueueDequeue(service.Id, rank);
        }
        return [.. best.UnorderedItems.Select(item => item.Element)];
    }
}
