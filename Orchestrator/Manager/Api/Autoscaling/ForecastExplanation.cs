using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>Repeats the leader's forecast on this manager's copy of the history.</summary>
internal static class ForecastExplanation
{
    /// <returns>null without <c>predict=true</c></returns>
    public static PredictionDto? Of(IUsageHistory? history, StateSnapshot state, Service service, DateTimeOffset now)
    {
        if (history is null || AutoscaleOptions.Of(service.Spec) is not { Predicts: true } policy)
            return null;
        var startTime = TaskStartTime.Of(state, service.Id) ?? TaskStartTime.Default;
        var forecast = ServiceForecast.Fit(history, service.Id, policy, startTime, now);
        return new()
        {
            Replicas = forecast.FloorAt(now, policy, service.Spec, (int)state.ReplicasOf(service)),
            Forecasts = [.. forecast.Metrics.Select(metric => ToDto(metric, now))],
        };
    }

    private static ForecastDto ToDto(MetricForecast metric, DateTimeOffset now)
    {
        var (forecast, peak) = (metric.Forecast, metric.Forecast.PeakAt(now));
        var isTested = forecast.Model != ForecastModel.None;
        return new()
        {
            Name = AutoscaleSyntax.KeyOf(metric.Metric),
            InUse = forecast.BeatsNaive && peak is not null,
            Model = Wire.Name(forecast.Model),
            Value = peak,
            Error = isTested ? forecast.Error : null,
            NaiveError = isTested ? forecast.NaiveError : null,
            Message = metric.Describe(now),
        };
    }
}
