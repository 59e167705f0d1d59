using System.Globalization;

namespace Orchestrator.Control.Autoscaling.Forecasting;

/// <summary>A forecast for predictive autoscaling, in cores, bytes or requests/s for the whole service.</summary>
public sealed record MetricForecast(AutoscaleMetric Metric, Forecast Forecast)
{
    public string Describe(DateTimeOffset now)
    {
        var name = $"{AutoscaleSyntax.KeyOf(Metric)} forecast";
        if (Forecast.Model == ForecastModel.None)
            return $"{name} not in use: too little history";
        var peak = Forecast.PeakAt(now);
        var status = (Forecast.BeatsNaive, peak) switch
        {
            (false, _) => "not in use, does not beat the naive forecast",
            (true, null) => "not in use, lacks recent data",
            _ => "in use",
        };
        var value = peak is null ? "" : $"{Amount(peak.Value)} predicted ";
        var seconds = Math.Ceiling(Forecast.Lead.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        return $"{name} {status}: {value}({Forecast.Model.ToString().ToLowerInvariant()} model, "
            + $"error {Amount(Forecast.Error)}, naive error {Amount(Forecast.NaiveError)}, start time {seconds}s)";
    }

    private string Amount(double value) => Metric == AutoscaleMetric.Memory
        ? Amounts.OfBytes(long.CreateSaturating(value))
        : value.ToString(value switch { >= 100 => "0", >= 0.01 => "0.###", _ => "0.######" },
            CultureInfo.InvariantCulture) + (Metric == AutoscaleMetric.Cpu ? " cores" : "/s");
}
