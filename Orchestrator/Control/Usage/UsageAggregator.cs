namespace Orchestrator.Control.Usage;

/// <summary>A report that has passed <see cref="UsageValidation"/>.</summary>
/// <param name="At">the arrival time by the leader's wall clock</param>
/// <param name="Elapsed">the arrival time by a monotonic clock</param>
public sealed record ReceivedUsage(NodeId Node, UsageReport Report, DateTimeOffset At, TimeSpan Elapsed);

/// <summary>Builds snapshots from the reports received during one leader term. Pure, and not thread-safe.</summary>
public sealed class UsageAggregator
{
    private const int StalePeriods = 3;

    private readonly Dictionary<NodeId, Entry> _nodes = [];
    private readonly AverageUsage _serviceAverages = new();
    private TimeSpan? _averagedAt;
    private object? _checkedServices;
    private bool _hasAutoscaling;

    public UsageAggregator(StateSnapshot state) => ChoosePeriod(state);

    /// <summary>The interval at which nodes should report.</summary>
    public TimeSpan Period { get; private set; }

    public void Add(ReceivedUsage received)
    {
        var before = _nodes.GetValueOrDefault(received.Node);
        var trend = received.Report.Host is not { } host ? null
            : before?.Trend?.After(host, received.Elapsed - before.Elapsed) ?? new UsageTrend(host, UsageRates.Zero);
        var sample = new NodeSample(received.At, received.Report) { Predicted = trend?.Predicted };
        _nodes[received.Node] = new Entry(sample, trend, received.Elapsed, Period);
    }

    /// <param name="elapsed">by the clock of <see cref="ReceivedUsage.Elapsed"/></param>
    public UsageSnapshot Snapshot(StateSnapshot state, DateTimeOffset now, TimeSpan elapsed)
    {
        ChoosePeriod(state);
        foreach (var (node, entry) in _nodes)
            if (elapsed - entry.Elapsed > StalePeriods * (entry.Period > Period ? entry.Period : Period)
                || state.Node(node) is not { IsDown: false })
                _nodes.Remove(node);
        if (_averagedAt is null || elapsed - _averagedAt >= Period)
        {
            _serviceAverages.Update(_nodes.Values.Select(entry => entry.Sample), state, Period, elapsed);
            _averagedAt = elapsed;
        }
        return new UsageSnapshot
        {
            At = now,
            Period = Period,
            Nodes = _nodes.ToDictionary(pair => pair.Key, pair => pair.Value.Sample),
            Averages = _serviceAverages.Current,
            Requests = SumRequests(),
            HasAllRequests = _nodes.Count > 0 && state.Nodes.Values.All(HasReportedRequests),
        };
    }

    private void ChoosePeriod(StateSnapshot state)
    {
        if (!ReferenceEquals(_checkedServices, state.Services))
            (_checkedServices, _hasAutoscaling) = (state.Services, FeatureIndex.Autoscaled(state).Any());
        Period = UsagePeriods.Next(
            Period, state.Nodes.Count, state.AllocatedByNode.Values.Sum(usage => usage.Tasks), _hasAutoscaling);
    }

    private Dictionary<ServiceId, RequestSample> SumRequests()
    {
        var sums = new Dictionary<ServiceId, RequestSample>();
        foreach (var sample in _nodes.Values.SelectMany(entry => entry.Sample.Report.Requests))
            sums[sample.ServiceId] = !sums.TryGetValue(sample.ServiceId, out var sum) ? sample : sum with
            {
                PerSecond = sum.PerSecond + sample.PerSecond,
                InFlight = (int)Math.Min((long)sum.InFlight + sample.InFlight, int.MaxValue),
                Responses = ResponseRates.Sum(sum.Responses, sample.Responses),
            };
        return sums;
    }

    /// <summary>Nodes that are down count as having reported. They would block scaling down.</summary>
    private bool HasReportedRequests(Node node) => _nodes.TryGetValue(node.Id, out var entry)
        ? !entry.Sample.Report.LacksRequests
        : node.IsDown;

    /// <param name="Period">the reporting period when the report arrived</param>
    private sealed record Entry(NodeSample Sample, UsageTrend? Trend, TimeSpan Elapsed, TimeSpan Period);
}
