namespace Orchestrator.Utilization.Forecasting;

public enum ForecastModel
{
    /// <summary>There is too little history to test a model.</summary>
    None = 0,
    Trend = 1,
    Daily = 2,
    Weekly = 3,
}

/// <summary>The next steps of one metric, from the model with the smallest error in a back-test.</summary>
/// <param name="Error">the model's recent mean absolute error, in the metric's unit</param>
/// <param name="NaiveError">the error of repeating the last value, over the same steps</param>
/// <param name="Lead">the time that a new task needs to start</param>
/// <param name="Next">starts where the history ends</param>
public sealed record Forecast(ForecastModel Model, double Error, double NaiveError, TimeSpan Lead, UsageSeries Next)
{
    /// <summary>The best of several models is often slightly better than the naive forecast by chance.</summary>
    public const double RequiredErrorRatio = 0.95;

    public bool BeatsNaive => Model != ForecastModel.None && Error < RequiredErrorRatio * NaiveError;

    /// <summary>
    /// The highest value until one step after a task created now is ready. The extra step is needed because the mean
    /// of a step hides a rise near its end.
    /// </summary>
    /// <returns>null if the forecast does not cover that time</returns>
    public double? PeakAt(DateTimeOffset now)
    {
        var first = (now - Next.Start).Ticks / Next.Step.Ticks;
        var last = ((now + Lead - Next.Start).Ticks / Next.Step.Ticks) + 1;
        if (now < Next.Start || last >= Next.Values.Length)
            return null;
        double? peak = null;
        for (var step = (int)first; step <= last; step++)
        {
            if (float.IsFinite(Next.Values[step]))
                peak = Math.Max(peak ?? 0, Next.Values[step]);
        }
        return peak;
    }
}
