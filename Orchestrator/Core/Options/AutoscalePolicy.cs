using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>The numeric values are persisted and must not change.</summary>
public enum AutoscaleMetric
{
    /// <summary>Per task, in cores.</summary>
    Cpu = 0,

    /// <summary>Per task, in bytes.</summary>
    Memory = 1,

    /// <summary>Per task and second.</summary>
    Requests = 2,

    /// <summary>The query's result is a total, such as a queue's length, and the target is each task's share.</summary>
    Query = 3,

    /// <summary>The query's result, such as a latency, is compared with the target directly.</summary>
    QueryValue = 4,
}

/// <param name="IsPercent">the value is a percentage of <see cref="AutoscaleOptions.BaseOf"/></param>
public sealed record MetricTarget(AutoscaleMetric Metric, double Value, bool IsPercent = false)
{
    public bool IsQuery => Metric is AutoscaleMetric.Query or AutoscaleMetric.QueryValue;

    /// <summary>The target in the metric's own unit, for a task of this spec.</summary>
    public double PerTask(ServiceSpec spec) => IsPercent ? Value / 100 * AutoscaleOptions.BaseOf(Metric, spec) : Value;
}

/// <summary>The maximum number or percentage of replicas that may be added or removed in a period.</summary>
public sealed record ScalingRate(int Amount, bool IsPercent, TimeSpan Period);

public enum RateSelection
{
    /// <summary>The rate that allows the largest change.</summary>
    Max,

    Min,

    Disabled,
}

/// <summary>The behavior in one direction. The defaults are those of Kubernetes.</summary>
/// <param name="Window">the stabilization window: how long the metrics must recommend a change</param>
public sealed record ScalingRules(TimeSpan Window, ImmutableArray<ScalingRate> Rates)
{
    private static readonly TimeSpan DefaultPeriod = TimeSpan.FromSeconds(15);

    public static ScalingRules DefaultUp { get; } =
        new(TimeSpan.Zero, [new(100, IsPercent: true, DefaultPeriod), new(4, IsPercent: false, DefaultPeriod)]);

    public static ScalingRules DefaultDown { get; } =
        new(TimeSpan.FromMinutes(5), [new(100, IsPercent: true, DefaultPeriod)]);

    public RateSelection Select { get; init; }

    /// <summary>The fraction by which a metric may miss its target without a change.</summary>
    public double Tolerance { get; init; } = 0.1;
}

public sealed record AutoscalePolicy(int Min, int Max, ImmutableArray<MetricTarget> Targets)
{
    /// <summary>Predictive scaling: a load forecast sets a lower bound for the replica count.</summary>
    public bool Predicts { get; init; }

    public ScalingRules Up { get; init; } = ScalingRules.DefaultUp;

    public ScalingRules Down { get; init; } = ScalingRules.DefaultDown;

    public bool HasQuery => Targets.Any(target => target.IsQuery);

    public ulong Clamp(ulong replicas) => Math.Clamp(replicas, (ulong)Min, (ulong)Max);
}
