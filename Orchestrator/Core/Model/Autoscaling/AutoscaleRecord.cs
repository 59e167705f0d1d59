using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>An autoscaled service's replica count. Stored separately, so that scaling does not create a new version or
/// revision of the service.</summary>
[MessagePackObject]
public sealed record AutoscaleRecord : StoreObject, INamespaced
{
    public const int KeptDecisions = 10;

    [Key(0)] public required ServiceId ServiceId { get; init; }

    [Key(2)] public string Namespace { get; init; } = "";

    [Key(3)] public int Replicas { get; init; }

    /// <summary>Oldest first. An unchanged count marks the start or end of a limit or of a metric problem.</summary>
    [Key(4)] public ImmutableArray<ScalingDecision> Decisions { get; init; } = [];

    /// <summary>The median startup time of tasks, kept for forecasts while the service has no running task.</summary>
    [Key(5)] public TimeSpan? StartTime { get; init; }

    /// <summary>Set when the service is scaled to zero.</summary>
    [Key(6)] public LastKnownPort? Port { get; init; }

    public override string Key => ServiceId.Value;
}

[MessagePackObject]
public sealed record ScalingDecision
{
    [Key(0)] public DateTimeOffset At { get; init; }

    [Key(1)] public int From { get; init; }

    [Key(2)] public int To { get; init; }

    /// <summary>The count that <see cref="Cause"/> requires, before <see cref="Limit"/> is applied.</summary>
    [Key(3)] public int Desired { get; init; }

    [Key(4)] public ScalingCause Cause { get; init; }

    [Key(5)] public ScalingLimit Limit { get; init; }

    [Key(6)] public ImmutableArray<MetricVerdict> Metrics { get; init; } = [];

    /// <summary>Stored, because every swarmnet version must derive the same event from a Raft log entry.</summary>
    [Key(7)] public string Message { get; init; } = "";
}

/// <summary>The replica count that one metric requires.</summary>
[MessagePackObject]
public sealed record MetricVerdict
{
    [Key(0)] public AutoscaleMetric Metric { get; init; }

    /// <summary>In the unit of <see cref="Target"/>; null without data.</summary>
    [Key(1)] public double? Value { get; init; }

    [Key(2)] public double Target { get; init; }

    [Key(3)] public bool IsPercent { get; init; }

    /// <summary>The current count if there is no data.</summary>
    [Key(4)] public int Replicas { get; init; }

    /// <summary>Why the data is missing or incomplete; empty if it is not.</summary>
    [Key(5)] public string Problem { get; init; } = "";

    /// <summary>Replicas that should have had a sample.</summary>
    [Key(6)] public int Missing { get; init; }

    /// <summary>Replicas that are pending or have just started.</summary>
    [Key(7)] public int Unready { get; init; }
}

public enum ScalingCause
{
    Metrics = 0,
    Forecast = 1,

    /// <summary>The minimum or the maximum was changed.</summary>
    Bounds = 2,

    /// <summary>No requests arrive, so the service goes to zero.</summary>
    Idle = 3,

    /// <summary>A request waits for a service that is at zero.</summary>
    Request = 4,
}

public enum ScalingLimit
{
    None = 0,
    Minimum = 1,
    Maximum = 2,
    Stabilization = 3,
    Rate = 4,
    Disabled = 5,
    MissingData = 6,
    Update = 7,
    Quota = 8,
}
