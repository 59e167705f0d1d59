using Orchestrator.Model;
using Orchestrator.Model.Options;

namespace Orchestrator.Utilization.Forecasting;

public sealed record MetricForecast(AutoscaleMetric Metric, Forecast Forecast);

/// <summary>The forecasts of one autoscaled service, and the replicas that they call for.</summary>
public sealed record ServiceForecast(TimeSpan StartTime, ImmutableArray<MetricForecast> Metrics)
{
    /// <summary>Assumed until a task of the service has been seen to start.</summary>
    public static readonly TimeSpan DefaultStartTime = TimeSpan.FromMinutes(1);

    /// <summary>Per second. Fewer predicted requests neither wake a service nor keep it awake.</summary>
    private const double WakingRequests = 1.0 / 60;

    public static ServiceForecast Fit(
        IUsageHistory history, ServiceId service, AutoscalePolicy policy, TimeSpan startTime, DateTimeOffset now)
    {
        var until = now.AddTicks(-(now.UtcTicks % Forecaster.Step.Ticks));
        var metrics = policy.Targets.Where(target => !target.IsQuery).Select(target => target.Metric);
        if (policy.Min == 0)
            metrics = metrics.Append(AutoscaleMetric.Requests);
        return new(startTime, [.. metrics.Distinct().Select(metric => new MetricForecast(metric, Forecaster.Fit(
            history.Read(service, StoredAs(metric), until - Forecaster.History, until, Forecaster.Step), startTime)))]);
    }

    /// <summary>
    /// The median time from the creation of a task to its readiness. Replacements are left out, because they first wait
    /// for a restart delay or for their predecessor.
    /// </summary>
    /// <returns>null if no such task has started</returns>
    public static TimeSpan? StartTimeOf(IEnumerable<ServiceTask> tasks)
    {
        var times = tasks.Where(task => task is { RunningSince: not null, Restart: null })
            .Select(task => task.RunningSince!.Value - task.Meta.CreatedAt).Order().ToArray();
        return times.Length > 0 ? times[times.Length / 2] : null;
    }

    /// <returns>0 if no forecast is in use</returns>
    public int FloorAt(DateTimeOffset now, AutoscalePolicy policy, ServiceSpec spec, int current)
    {
        var floor = 0;
        foreach (var (metric, forecast) in Metrics)
        {
            if (!forecast.BeatsNaive || forecast.PeakAt(now) is not { } peak)
                continue;
            if (metric == AutoscaleMetric.Requests && peak >= WakingRequests)
                floor = Math.Max(floor, 1);
            foreach (var target in policy.Targets.Where(target => target.Metric == metric))
            {
                var needed = peak / target.PerTask(spec);
                // An idle task uses CPU and memory too, which would keep it awake by its own history.
                if (needed <= 1 || !double.IsFinite(needed))
                    continue;
                var replicas = int.CreateSaturating(Math.Ceiling(needed));
                var isTolerated = needed <= current * (1 + policy.Up.Tolerance);
                floor = Math.Max(floor, isTolerated ? Math.Min(replicas, current) : replicas);
            }
        }
        return floor;
    }

    private static UsageMetric StoredAs(AutoscaleMetric metric) => metric switch
    {
        AutoscaleMetric.Cpu => UsageMetric.Cpu,
        AutoscaleMetric.Memory => UsageMetric.Memory,
        AutoscaleMetric.Requests => UsageMetric.Requests,
        AutoscaleMetric.Query or AutoscaleMetric.QueryValue => throw new ArgumentOutOfRangeException(nameof(metric)),
    };
}
