using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Support.Autoscaling.Forecasting;

/// <summary>The product's algorithm in a <see cref="LoadReplay"/>. Its history holds CPU use, not demand.</summary>
/// <param name="predictsFrom">null: never</param>
internal sealed class ReplayedAutoscaler(TimeSpan startDelay, TimeSpan? predictsFrom)
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddDays(20_000);
    private static readonly ServiceSpec Spec = new() { Name = "web", Template = new() { Container = new() { Image = "web" } } };
    private static readonly MetricTarget Target = new(AutoscaleMetric.Cpu, LoadReplay.Target);
    private static readonly AutoscalePolicy Policy = new(LoadReplay.Min, LoadReplay.Max, [Target]);

    private readonly Autoscaler _autoscaler = new(Policy);
    private readonly List<float> _history = [];
    private double _stepMean;
    private ServiceForecast? _forecast;
    private int _fits;
    private int _usedFits;

    /// <summary>The share of the forecasts that beat the naive one.</summary>
    public double ShareInUse => (double)_usedFits / _fits;

    public int Scale(ReplaySample sample)
    {
        var (now, used) = (Start + sample.At, sample.CpuPerTask * sample.Ready);
        // As on a leader, a step reaches the forecast a little after its end.
        if (sample.At.Ticks % Forecaster.Step.Ticks == 2 * LoadReplay.Period.Ticks && sample.At >= predictsFrom)
        {
            _forecast = ServiceForecast.Fit(new ListedHistory(Start, _ => _history), new("web"), Policy, startDelay, now);
            _fits++;
            _usedFits += _forecast.Metrics[0].Forecast.BeatsNaive ? 1 : 0;
        }
        _stepMean += used * (LoadReplay.Period / Forecaster.Step);
        if (sample.At.Ticks % Forecaster.Step.Ticks == 0)
        {
            _history.Add((float)_stepMean);
            _stepMean = 0;
        }
        return _autoscaler.Decide(new(now, sample.Replicas, [new(Target, used, sample.Ready)])
        {
            ForecastMinimum = _forecast?.FloorAt(now, Policy, Spec, sample.Replicas) ?? 0,
        }).To;
    }
}

/// <summary>One demand under Kubernetes' algorithm, and under the product's with prediction.</summary>
internal sealed record ReplayComparison(ReplayResult Hpa, ReplayResult Predictive, double ShareInUse)
{
    /// <summary>Prediction starts after the warm-up, with the history that scaling without it has left.</summary>
    public static ReplayComparison Of(float[] demand, TimeSpan startDelay, int warmUpDays)
    {
        var predictive = new ReplayedAutoscaler(startDelay, TimeSpan.FromDays(warmUpDays));
        return new(
            LoadReplay.Run(demand, startDelay, warmUpDays, new ReferenceHpa().Scale),
            LoadReplay.Run(demand, startDelay, warmUpDays, predictive.Scale), predictive.ShareInUse);
    }
}
