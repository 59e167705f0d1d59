using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Autoscaling.Forecasting;

/// <summary>The forecasts of one autoscaled service, and the replicas that they call for.</summary>
public sealed record ServiceForecast(ImmutableArray<MetricForecast> Metrics)
{
    /// <summary>The lowest forecast, in requests per second, that requires at least one replica.</summary>
    private const double MinRequestRate = 1.0 / 60;

    /// <summary>The last samples of a 5-minute interval reach the history shortly after the interval ends.</summary>
    private static readonly TimeSpan RecordingDelay = TimeSpan.FromSeconds(15);

    /// <summary>The end of the last fully recorded interval. <see cref="Fit"/> reads the history up to this time, so
    /// its result changes only when this time does.</summary>
    public static DateTimeOffset HistoryEnd(DateTimeOffset now)
    {
        var recorded = now - RecordingDelay;
        return recorded.AddTicks(-(recorded.UtcTicks % Forecaster.Step.Ticks));
    }

    public static ServiceForecast Fit(
        IUsageHistory history, ServiceId service, AutoscalePolicy policy, TimeSpan startTime, DateTimeOffset now)
    {
        var until = HistoryEnd(now);
        var metrics = policy.Targets.Where(target => !target.IsQuery).Select(target => target.Metric);
        if (policy.Min == 0)
            metrics = metrics.Append(AutoscaleMetric.Requests);
        return new(
        [
            .. from metric in metrics.Distinct()
               let series = history.Read(service, StoredAs(metric), until - Forecaster.History, until, Forecaster.Step)
               select new MetricForecast(metric, Forecaster.Fit(series, startTime)),
        ]);
    }

    /// <returns>the minimum replica count that the forecasts require; 0 if none is in use</returns>
    public int FloorAt(DateTimeOffset now, AutoscalePolicy policy, ServiceSpec spec, int current)
    {
        var floor = 0;
        foreach (var (metric, forecast) in Metrics)
        {
            if (!forecast.BeatsNaive || forecast.PeakAt(now) is not { } peak)
                continue;
            if (metric == AutoscaleMetric.Requests && peak >= MinRequestRate)
                floor = Math.Max(floor, 1);
            foreach (var target in policy.Targets.Where(target => target.Metric == metric))
            {
                var needed = peak / target.PerTask(spec);
                // Ignore a load that fits one task, or an idle task's CPU and memory would prevent scaling to zero.
                if (needed <= 1 || !double.IsFinite(needed))
                    continue;
                var replicas = int.CreateSaturating(Math.Ceiling(needed));
                var isTolerated = needed <= current * (1 + policy.Up.Tolerance);
                floor = Math.Max(floor, isTolerated ? Math.Min(replicas, current) : replicas);
            }
        }
        return floor;
    }

    public string Describe(DateTimeOffset now) => string.Join("; ", Metrics.Select(metric => metric.Describe(now)));

    private static UsageMetric StoredAs(AutoscaleMetric metric) => metric switch
    {
        AutoscaleMetric.Cpu => UsageMetric.Cpu,
        AutoscaleMetric.Memory => UsageMetric.Memory,
        AutoscaleMetric.Requests => UsageMetric.Requests,
        AutoscaleMetric.Query or AutoscaleMetric.QueryValue => throw new ArgumentOutOfRangeException(nameof(metric)),
    };
}
