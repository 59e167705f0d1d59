using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Leader.Autoscaling;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>Explains a service's autoscaling: the stored decisions and the current metrics, on any manager.</summary>
internal static class AutoscalingExplanation
{
    /// <returns>null unless the service is autoscaled</returns>
    public static async Task<AutoscalingDto?> ReadAsync(
        ManagerContext manager, StateSnapshot state, Service service, CancellationToken ct)
    {
        if (AutoscaleOptions.Of(service.Spec) is not { } policy)
            return null;
        var (current, query) = ((int)state.ReplicasOf(service), QueryResult.Failed(""));
        if (policy.HasQuery && current > 0)
        {
            using var client = new PrometheusClient(manager.Time);
            query = await client.QueryAsync(state.Cluster?.Spec, AutoscaleOptions.Query.Of(service.Spec), ct);
        }
        var usage = manager.Usage is null ? UsageSnapshot.Empty : await manager.Usage.ReadAsync(ct);
        MetricVerdict[] metrics = current == 0 ? []
            : [.. ServiceReadings.Of(state, service, usage, query, manager.Time.GetUtcNow())
                .Select(reading => reading.Evaluate(policy, current))];
        var prediction = ForecastExplanation.Of(manager.History, state, service, manager.Time.GetUtcNow());
        return new AutoscalingDto
        {
            Min = policy.Min,
            Max = policy.Max,
            Replicas = current,
            Metrics = [.. metrics.Select(ToDto)],
            Prediction = prediction,
            Note = NoteOf(state, service, policy, metrics, prediction),
            Decisions = [.. (state.AutoscalerOf(service.Id)?.Decisions ?? []).Select(ToDto)],
        };
    }

    /// <summary>Why the replica count differs from the one that the metrics recommend; null without a reason.</summary>
    private static string? NoteOf(
        StateSnapshot state, Service service, AutoscalePolicy policy, MetricVerdict[] metrics, PredictionDto? forecast)
    {
        if (state.IsIdle(service))
            return QuotaHeadroom.MaxReplicas(state, service) > 0
                ? "idle: the next request starts a task"
                : "idle, and the namespace's quota allows no task for the next request";
        if (metrics.Length == 0)
            return null;
        var desired = metrics.Max(metric => metric.Replicas);
        if (forecast?.Replicas is { } floor && floor > desired)
            return $"the forecast needs {floor}";
        var current = (int)state.ReplicasOf(service);
        if (desired > current && current == policy.Max)
            return "the maximum is reached";
        if (desired > current)
            return QuotaHeadroom.MaxReplicas(state, service) <= current
                ? "the namespace's quota allows no more tasks"
                : DelayNote("up", policy.Up);
        if (current <= Math.Max(policy.Min, 1))
            return null;
        if (metrics.Any(metric => metric.Problem.Length > 0))
            return "no scaling down while data is missing";
        if (desired == current)
            return null;
        return service.UpdateStatus is { IsInProgress: true }
            ? "no scaling down during an update"
            : DelayNote("down", policy.Down);
    }

    private static string DelayNote(string direction, ScalingRules rules)
    {
        if (rules.Select == RateSelection.Disabled)
            return $"scaling {direction} is disabled";
        if (rules.Window == TimeSpan.Zero)
            return $"scaling {direction} follows as the {direction}-rate allows";
        return $"scaling {direction} follows once that has been needed for "
            + $"{DurationSyntax.Format(Wire.Nanoseconds(rules.Window))} ({direction}-window)";
    }

    private static AutoscalingMetricDto ToDto(MetricVerdict metric) => new()
    {
        Name = AutoscaleSyntax.KeyOf(metric.Metric),
        Value = metric.Value,
        Target = metric.Target,
        IsPercent = metric.IsPercent,
        Replicas = metric.Replicas,
        Problem = Wire.OrNull(metric.Problem),
        Message = ScalingText.Of(metric),
    };

    private static AutoscalingDecisionDto ToDto(ScalingDecision decision) => new()
    {
        At = decision.At,
        From = decision.From,
        To = decision.To,
        Desired = decision.Desired,
        Cause = Wire.Name(decision.Cause),
        LimitedBy = decision.Limit switch
        {
            ScalingLimit.None => null,
            ScalingLimit.MissingData => "missing-data",
            var limit => Wire.Name(limit),
        },
        Metrics = [.. decision.Metrics.Select(ToDto)],
        Message = decision.Message,
    };
}
