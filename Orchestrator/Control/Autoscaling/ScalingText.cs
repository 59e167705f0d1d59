using System.Globalization;

namespace Orchestrator.Control.Autoscaling;

public static class ScalingText
{
    /// <summary>Such as <c>scaled from 2 to 6: cpu 280% per task (target 70%) needs 8; limited by …</c>.</summary>
    public static string Of(ScalingDecision decision, AutoscalePolicy policy)
    {
        var metrics = decision.Metrics.Select(Of);
        var reasons = decision.Cause switch
        {
            ScalingCause.Metrics => metrics.DefaultIfEmpty("requests arrive"),
            ScalingCause.Forecast => metrics.Prepend($"the forecast needs {decision.Desired}"),
            ScalingCause.Bounds => [$"the range is now {policy.Min} to {policy.Max}"],
            ScalingCause.Idle => ["no requests arrive"],
            ScalingCause.Request => ["a request is waiting"],
        };
        var change = decision.From == decision.To
            ? $"staying at {decision.To}"
            : $"scaled from {decision.From} to {decision.To}";
        return $"{change}: {string.Join("; ", reasons.Append(LimitOf(decision, policy)).OfType<string>())}";
    }

    public static string Of(MetricVerdict metric)
    {
        var (name, target) = (AutoscaleSyntax.KeyOf(metric.Metric), Amount(metric, metric.Target));
        if (metric.Value is not { } value)
            return $"{name} (target {target}) has no data: {metric.Problem}";
        string?[] notes =
        [
            $"target {target}",
            metric.Unready > 0 ? $"{metric.Unready} not ready" : null,
            metric.Missing > 0 ? $"{metric.Missing} without a sample" : null,
            metric.Problem.Length > 0 ? metric.Problem : null,
        ];
        return $"{name} {Amount(metric, value)}{(metric.Metric == AutoscaleMetric.QueryValue ? "" : " per task")} "
            + $"({string.Join(", ", notes.OfType<string>())}) needs {metric.Replicas}";
    }

    private static string Amount(MetricVerdict metric, double value)
    {
        if (metric.IsPercent)
            return value.ToString("0.#", CultureInfo.InvariantCulture) + "%";
        if (metric.Metric == AutoscaleMetric.Memory)
            return Amounts.OfBytes(long.CreateSaturating(value));
        var format = value switch { >= 100 => "0", >= 0.01 => "0.###", _ => "0.######" };
        return value.ToString(format, CultureInfo.InvariantCulture);
    }

    private static string? LimitOf(ScalingDecision decision, AutoscalePolicy policy)
    {
        var direction = Math.Clamp(decision.Desired, Math.Max(policy.Min, 1), policy.Max) > decision.From
            ? "up"
            : "down";
        return decision.Limit switch
        {
            ScalingLimit.None => null,
            ScalingLimit.Minimum => $"limited by the minimum of {Math.Max(policy.Min, 1)}",
            ScalingLimit.Maximum => $"limited by the maximum of {policy.Max}",
            ScalingLimit.Stabilization => $"limited by the {direction}-window",
            ScalingLimit.Rate => $"limited by the {direction}-rate",
            ScalingLimit.Disabled => $"scaling {direction} is disabled",
            ScalingLimit.MissingData => "no scaling down while data is missing",
            ScalingLimit.Update => "no scaling down during an update",
            ScalingLimit.Quota => "limited by the namespace's quota",
        };
    }
}
