namespace Orchestrator.Control.Autoscaling;

/// <param name="Total">in the target's unit: the sum over the measured replicas for CPU and memory, otherwise the
/// service's value; NaN without data</param>
/// <param name="Measured">replicas that are ready and, for CPU and memory, have a sample</param>
public sealed record MetricReading(MetricTarget Target, double Total, int Measured)
{
    /// <summary>Keeps 0.7 × 3 / 0.7 from being rounded up to 4.</summary>
    private const double Epsilon = 1e-9;

    /// <summary>Running replicas without a sample. All other replicas count as unready.</summary>
    public int Missing { get; init; }

    /// <summary>Why <see cref="Total"/> is NaN or only a lower bound. Such a metric blocks scaling down.</summary>
    public string Problem { get; init; } = "";

    public static MetricReading Failed(MetricTarget target, string problem) =>
        new(target, double.NaN, 0) { Problem = problem };

    /// <summary>The replicas that would bring the metric to its target, by Kubernetes' rules. CPU and memory are
    /// averaged over the measured tasks, a query value is taken as is, and others are shared by all replicas.</summary>
    /// <param name="current">at least 1</param>
    public MetricVerdict Evaluate(AutoscalePolicy policy, int current)
    {
        var isPerTask = Target.Metric is AutoscaleMetric.Cpu or AutoscaleMetric.Memory;
        var verdict = new MetricVerdict
        {
            Metric = Target.Metric, Target = Target.Value, IsPercent = Target.IsPercent, Replicas = current,
            Problem = Problem, Missing = Missing, Unready = isPerTask ? Math.Max(0, current - Measured - Missing) : 0,
        };
        var needsTasks = isPerTask || Target.Metric == AutoscaleMetric.QueryValue;
        if (!double.IsFinite(Total) || Total < 0 || (needsTasks && Measured == 0))
            return verdict with { Problem = Problem.Length > 0 ? Problem : NoDataReason };
        var count = needsTasks ? Measured : current;
        var value = Total / (Target.Metric == AutoscaleMetric.QueryValue ? 1 : count);
        var ratio = value / Target.Value;
        if (IsTolerated(ratio, policy))
            return verdict with { Value = value };
        var replicas = isPerTask
            ? DampedReplicas(policy, ratio, current, verdict.Unready)
            : DesiredReplicas(ratio, count, current);
        return verdict with { Value = value, Replicas = replicas };
    }

    private string NoDataReason => Measured > 0 || Missing > 0 ? "no task has reported its usage" : "no task is ready";

    /// <summary>Repeats the calculation with cautious values for replicas that have no sample. For a scale-up, they
    /// count as idle, so unplaceable tasks never raise the count. For a scale-down, they count as fully used.</summary>
    private int DampedReplicas(AutoscalePolicy policy, double ratio, int current, int unready)
    {
        var scalesUp = ratio > 1;
        var count = Measured + Missing + (scalesUp ? unready : 0);
        var assumedUsage = scalesUp ? 0 : Missing * Math.Max(Target.Value, Target.IsPercent ? 100 : 0);
        var dampedRatio = (Total + assumedUsage) / count / Target.Value;
        var changesDirection = (dampedRatio > 1) != scalesUp;
        return IsTolerated(dampedRatio, policy) || changesDirection
            ? current
            : DesiredReplicas(dampedRatio, count, current);
    }

    private static int DesiredReplicas(double ratio, int count, int current)
    {
        var replicas = int.CreateSaturating(Math.Ceiling(ratio * count - Epsilon));
        return ratio > 1 ? Math.Max(replicas, current) : Math.Min(replicas, current);
    }

    private static bool IsTolerated(double ratio, AutoscalePolicy policy) =>
        ratio <= 1 + policy.Up.Tolerance + Epsilon && ratio >= 1 - policy.Down.Tolerance - Epsilon;
}
