namespace Orchestrator.Control.Usage;

/// <summary>For each service, a moving average of the mean usage of its tasks.</summary>
internal sealed class AverageUsage
{
    private static readonly TimeSpan Smoothing = TimeSpan.FromMinutes(5);

    /// <summary>A new service's tasks are ignored this long, because their startup usage is misleadingly low.</summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);

    /// <summary>How long the average is kept for a service without tasks, such as a nightly job.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromDays(2);

    private readonly Dictionary<ServiceId, Average> _averages = [];

    /// <summary>A new dictionary after each update.</summary>
    public IReadOnlyDictionary<ServiceId, UsageRates> Current { get; private set; } =
        ImmutableDictionary<ServiceId, UsageRates>.Empty;

    /// <param name="period">the time that the reports cover</param>
    /// <param name="now">monotonic time</param>
    public void Update(IEnumerable<NodeSample> samples, StateSnapshot state, TimeSpan period, TimeSpan now)
    {
        var sums = new Dictionary<ServiceId, UsageSum>();
        foreach (var sample in samples)
            foreach (var task in sample.Report.Tasks)
                if (_averages.ContainsKey(task.ServiceId) || !IsStarting(state.Task(task.TaskId), sample.At))
                    sums.Entry(task.ServiceId).Add(task.Rates);
        foreach (var (service, sum) in sums)
        {
            // An arithmetic mean at first, so that the start of a service does not dominate for minutes.
            var old = _averages.GetValueOrDefault(service) ?? new Average(UsageRates.Zero, TimeSpan.Zero, now);
            var covered = old.Covered + period < Smoothing ? old.Covered + period : Smoothing;
            _averages[service] = new(UsageTrend.Blend(old.Rates, sum.Mean, period / covered), covered, now);
        }
        foreach (var (service, average) in _averages)
            if (now - average.At > Retention || state.Service(service) is null)
                _averages.Remove(service);
        Current = _averages.ToDictionary(pair => pair.Key, pair => pair.Value.Rates);
    }

    private static bool IsStarting(ServiceTask? task, DateTimeOffset at) =>
        task is { Status.State: <= TaskState.Running } && (task.Status.State < TaskState.Running
            || (at - (task.RunningSince ?? task.Status.Timestamp)).Duration() < WarmUp);

    private sealed record Average(UsageRates Rates, TimeSpan Covered, TimeSpan At);
}
