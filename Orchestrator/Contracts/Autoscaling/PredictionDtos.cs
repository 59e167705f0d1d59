namespace Orchestrator.Contracts;

public sealed record PredictionDto
{
    /// <summary>The replica count that the forecasts require now, before limits; 0 if they require none.</summary>
    public int Replicas { get; set; }

    public IReadOnlyList<ForecastDto> Forecasts { get; set; } = [];
}

/// <summary>Values are totals for the service, in cores, bytes or requests per second.</summary>
public sealed record ForecastDto
{
    /// <summary><c>cpu</c>, <c>memory</c> or <c>rps</c>.</summary>
    public string Name { get; set; } = "";

    public bool InUse { get; set; }

    /// <summary><c>trend</c>, <c>daily</c>, <c>weekly</c>, or <c>none</c> with too little history.</summary>
    public string Model { get; set; } = "";

    /// <summary>The predicted peak during the time that a new task needs to become ready.</summary>
    public double? Value { get; set; }

    /// <summary>The model's recent mean absolute error.</summary>
    public double? Error { get; set; }

    /// <summary>The error of the best naive forecast: the last value, the mean, or the average of the two.</summary>
    public double? NaiveError { get; set; }

    public string Message { get; set; } = "";
}
