namespace Orchestrator.Contracts;

public sealed record AutoscalingDto
{
    public int Min { get; set; }

    public int Max { get; set; }

    public int Replicas { get; set; }

    public IReadOnlyList<AutoscalingMetricDto> Metrics { get; set; } = [];

    /// <summary>Null without <c>predict=true</c>.</summary>
    public PredictionDto? Prediction { get; set; }

    /// <summary>Why the replica count differs from the count that the metrics require; null if it does not.</summary>
    public string? Note { get; set; }

    /// <summary>The last ten, oldest first.</summary>
    public IReadOnlyList<AutoscalingDecisionDto> Decisions { get; set; } = [];
}

public sealed record AutoscalingMetricDto
{
    /// <summary><c>cpu</c>, <c>memory</c>, <c>rps</c>, <c>query</c> or <c>query-value</c>.</summary>
    public string Name { get; set; } = "";

    /// <summary>Per task, except for <c>query-value</c>; null without data.</summary>
    public double? Value { get; set; }

    public double Target { get; set; }

    /// <summary>Otherwise the unit is cores, bytes, requests per second, or that of the query.</summary>
    public bool IsPercent { get; set; }

    public int Replicas { get; set; }

    /// <summary>Why data is missing or incomplete.</summary>
    public string? Problem { get; set; }

    public string Message { get; set; } = "";
}

public sealed record AutoscalingDecisionDto
{
    public DateTimeOffset At { get; set; }

    public int From { get; set; }

    public int To { get; set; }

    /// <summary>The count before limits.</summary>
    public int Desired { get; set; }

    /// <summary><c>metrics</c>, <c>forecast</c>, <c>bounds</c>, <c>idle</c> or <c>request</c>.</summary>
    public string Cause { get; set; } = "";

    /// <summary>
    /// <c>minimum</c>, <c>maximum</c>, <c>stabilization</c>, <c>rate</c>, <c>disabled</c>, <c>missing-data</c>,
    /// <c>update</c> or <c>quota</c>.
    /// </summary>
    public string? LimitedBy { get; set; }

    public IReadOnlyList<AutoscalingMetricDto> Metrics { get; set; } = [];

    public string Message { get; set; } = "";
}
