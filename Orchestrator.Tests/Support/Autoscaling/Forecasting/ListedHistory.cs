using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Usage;

namespace Orchestrator.Tests.Support.Autoscaling.Forecasting;

/// <summary>The same values for every service, one for each step of the forecaster.</summary>
internal sealed class ListedHistory(DateTimeOffset start, Func<UsageMetric, IReadOnlyList<float>> valuesOf)
    : IUsageHistory
{
    public int Reads { get; private set; }

    public UsageSeries Read(
        ServiceId service, UsageMetric metric, DateTimeOffset from, DateTimeOffset until, TimeSpan step)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(step, Forecaster.Step);
        Reads++;
        var values = valuesOf(metric);
        return new(from, step, [.. Enumerable.Range((int)((from - start) / step), (int)((until - from) / step))
            .Select(index => index >= 0 && index < values.Count ? values[index] : float.NaN)]);
    }
}
