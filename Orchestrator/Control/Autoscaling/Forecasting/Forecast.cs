using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Autoscaling.Forecasting;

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
/// <param name="NaiveError">the smallest error of a forecast without trend or pattern, over the same steps</param>
/// <param name="Lead">the time that a new task needs to start</param>
/// <param name="Next">one value per time step: the first is measured, and the others are predicted</param>
public sealed record Forecast(ForecastModel Model, double Error, double NaiveError, TimeSpan Lead, UsageSeries Next)
{
    /// <summary>The best of several models is often slightly better than the naive forecast by chance.</summary>
    public const double RequiredErrorRatio = 0.95;

    /// <summary>Extra lead time, because the load does not rise at exactly the same minute every day.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(75);

    public bool BeatsNaive => Model != ForecastModel.None && Error < RequiredErrorRatio * NaiveError;

    /// <summary>The highest predicted value over the <see cref="Lead"/> time, starting <see cref="Margin"/> from now.
    /// The metrics already cover the current load. Including it here would only delay scaling down.</summary>
    /// <returns>null if the forecast does not cover that time</returns>
    public double? PeakAt(DateTimeOffset now)
    {
        var from = (now + Margin - Next.Start) / Next.Step; // a fractional index into Next.Values
        var until = from + (Lead / Next.Step);
        if (from < 1 || until + 1 >= Next.Values.Length)
            return null;
        var (values, endStep) = (Next.Values, (int)until);
        var peak = float.NaN;
        for (var step = (int)from; step <= endStep; step++)
            peak = float.MaxNumber(peak, values[step]);
        // Each value is the mean over one step, so it hides a jump within the step in which the window ends. Between
        // the values 10 and 50, a mean of 20 implies a jump 75% into the step. Count it if the window lasts that long.
        var (before, after) = (values[endStep - 1], values[endStep + 1]);
        var fractionBeforeJump = (after - values[endStep]) / (after - before);
        if (after > before && until - endStep >= fractionBeforeJump)
            peak = float.MaxNumber(peak, after);
        return float.IsFinite(peak) ? peak : null;
    }
}
