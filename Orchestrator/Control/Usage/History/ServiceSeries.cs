using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Usage.History;

/// <summary>Builds one service's usage time series. Each sample is the sum over its tasks. Samples and OOM kills are
/// aggregated per step (a fixed time interval), and each step is annotated with its deployments and scaling.</summary>
internal sealed class ServiceSeries(ServiceId id)
{
    /// <summary>The share of the tasks that must report. With fewer, extrapolation could fake a load change.</summary>
    private const double MinCoverage = 0.8;

    /// <summary>A throttled task is measured slightly below its limit.</summary>
    private const double AtLimitRatio = 0.9;

    private readonly ulong _key = HistoryRow.KeyOf(id);
    private MetricAccumulator _step;
    private ChartAnnotation? _annotation;
    private UsageSum _sum;
    private double _maxCpu;
    private double _maxMemory;

    private Service? _service;
    private ulong _replicas;
    private double _cpuLimit = double.NaN; // NaN without a limit, so that no usage reaches it

    // The task maps that were last processed. They are immutable, so the same reference means that nothing changed.
    private SortedMap<ServiceTask>? _countedTasks;
    private SortedMap<ServiceTask>? _seenFailures;
    private int _running;
    private int _expectedToReport;

    /// <summary>Null until the service has used the proxy.</summary>
    public ResponseSeries? Responses { get; private set; }

    public void Add(UsageRates task)
    {
        _sum.Add(task);
        _maxCpu = Math.Max(_maxCpu, task.Cpu);
        _maxMemory = Math.Max(_maxMemory, task.Memory);
    }

    /// <summary>Completes the sample, after <see cref="Add(UsageRates)"/> was called for each reporting task.</summary>
    /// <param name="since">changes before this time have been recorded</param>
    public void EndSample(
        StateSnapshot state, Service service, UsageSnapshot usage, DateTimeOffset since, DateTimeOffset now)
    {
        RecordSpecChanges(state, service, since, now.ToUnixTimeSeconds());
        RecordOomKills(state, since);
        // A rate needs two readings, so a task that has just started is not expected to report yet.
        CountTasks(state, now - (2 * usage.Period) - TimeSpan.FromSeconds(5));
        var scale = ExtrapolationFactor();
        _step.Add(UsageMetric.Cpu, _sum.Total.Cpu * scale);
        _step.Add(UsageMetric.Memory, _sum.Total.Memory * scale);
        _step.Add(UsageMetric.NetworkIn, _sum.Total.NetworkIn * scale);
        _step.Add(UsageMetric.NetworkOut, _sum.Total.NetworkOut * scale);
        _step.Add(UsageMetric.Tasks, _running);
        if (usage.RequestsOf(id) is { IsComplete: true } requests)
            _step.Add(UsageMetric.Requests, requests.PerSecond);
        if (usage.HasAllRequests)
            Responses?.Add(usage.Requests.TryGetValue(id, out var sample) ? sample.Responses : ResponseRates.Zero);
        if (_sum.Count > 0)
        {
            _step.Add(UsageMetric.PeakTaskCpu, _maxCpu); // the step keeps the maximum
            _step.Add(UsageMetric.PeakTaskMemory, _maxMemory);
            _step.Add(UsageMetric.BusiestTaskCpu, _maxCpu); // the step keeps the average
            _step.Add(UsageMetric.CpuLimited, _maxCpu >= AtLimitRatio * _cpuLimit ? 1 : 0);
        }
        (_sum, _maxCpu, _maxMemory) = (default, 0, 0);
    }

    public void EndStep(List<HistoryRow> rows)
    {
        rows.Add(_step.ToRow(_key));
        if (_annotation is { } annotation)
            rows.Add(HistoryRow.Of(_key, annotation));
        (_step, _annotation) = (default, null);
    }

    /// <summary>The factor that compensates for tasks that did not report. NaN if too many are missing.</summary>
    private double ExtrapolationFactor()
    {
        if (_sum.Count == 0)
            return _running == 0 ? 1 : double.NaN;
        if (_sum.Count >= _expectedToReport)
            return 1;
        return _sum.Count >= MinCoverage * _expectedToReport ? (double)_expectedToReport / _sum.Count : double.NaN;
    }

    private void RecordSpecChanges(StateSnapshot state, Service service, DateTimeOffset since, long now)
    {
        var replicas = state.ScaledSpecOf(service).Mode.Concurrency;
        if (_service is null)
        {
            if (state.Revision(id, service.TemplateRevision) is { } template && template.Meta.CreatedAt >= since)
                Annotate(ChartAnnotation.Deployment(now, template.Number));
        }
        else
        {
            if (service.TemplateRevision != _service.TemplateRevision)
                Annotate(ChartAnnotation.Deployment(now, service.Revision));
            if (replicas != _replicas && !service.Spec.Mode.IsGlobal)
                Annotate(ChartAnnotation.Scaling(now, _replicas, replicas));
        }
        if (!ReferenceEquals(service, _service))
            _cpuLimit = service.Spec.Template.TotalLimits() is { NanoCpus: > 0 } max ? max.NanoCpus / 1e9 : double.NaN;
        if (!ReferenceEquals(service, _service) && GatewayRules.UsesProxy(service.Spec))
            Responses ??= new ResponseSeries(id);
        (_service, _replicas) = (service, replicas);
    }

    private void RecordOomKills(StateSnapshot state, DateTimeOffset since)
    {
        var failures = state.FailuresOf(id);
        if (ReferenceEquals(failures, _seenFailures))
            return;
        foreach (var task in failures.Values)
        {
            var isNew = _seenFailures is null ? task.Meta.UpdatedAt >= since : !_seenFailures.ContainsKey(task.Key);
            if (isNew && OomKills.LimitOf(state, task) is { } limit)
                _step.Add(UsageMetric.OomKillLimit, limit);
        }
        _seenFailures = failures;
    }

    private void CountTasks(StateSnapshot state, DateTimeOffset startedBefore)
    {
        var tasks = state.TasksOf(id);
        // While a task is too young to report, time alone changes the counts.
        if (ReferenceEquals(tasks, _countedTasks) && _expectedToReport == _running)
            return;
        (_countedTasks, _running, _expectedToReport) = (tasks, 0, 0);
        foreach (var task in tasks.Values)
            if (task.Status.State == TaskState.Running && task.IsDesiredToRun())
            {
                _running++;
                _expectedToReport += task.RunningSince > startedBefore ? 0 : 1;
            }
    }

    private void Annotate(ChartAnnotation annotation) => _annotation = _annotation?.MergeWith(annotation) ?? annotation;
}
