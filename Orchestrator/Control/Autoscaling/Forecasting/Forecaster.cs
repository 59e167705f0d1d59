using Orchestrator.Control.Usage;

namespace Orchestrator.Control.Autoscaling.Forecasting;

/// <summary>Backtests a linear trend, a daily and a weekly pattern on the last week, and forecasts with the best model.
/// The origin of a prediction is the last time step that it may read. Medians filter out single spikes.
/// A missing value is NaN, and makes any prediction that is computed from it NaN.</summary>
public static class Forecaster
{
    public static readonly TimeSpan Step = TimeSpan.FromMinutes(5);
    public static readonly TimeSpan History = TimeSpan.FromDays(14);
    public static readonly TimeSpan MaxLead = TimeSpan.FromMinutes(30);

    private const int Day = 288; // all of these constants are numbers of steps
    private const int Week = 7 * Day;
    private const int MinTestedSteps = 24;
    private const int ErrorHalfLife = 2 * Day;
    private const int ScaleWindow = 7;
    private const int TrendWindow = 5;

    /// <summary>Extends a forecast, so that it is still valid if one refresh is late.</summary>
    private const int ExtraSteps = 3;

    /// <summary>How much of the latest residual (actual minus expected value) a model adds to its prediction.</summary>
    private static readonly float[] ResidualWeights = [0, 0.5f, 1];

    private delegate float Predictor(int origin, int target);

    /// <param name="history">at <see cref="Step"/>, ending with the latest complete step</param>
    /// <param name="lead">the time that a new task needs to start; limited to <see cref="MaxLead"/></param>
    public static Forecast Fit(UsageSeries history, TimeSpan lead)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(history.Step, Step);
        lead = TimeSpan.FromTicks(Math.Clamp(lead.Ticks, 0, MaxLead.Ticks));
        float[] values = [.. history.Values.Select(value => value is >= 0 and <= float.MaxValue ? value : float.NaN)];
        // Models are scored this many steps ahead: the lead's whole steps, one for its rest, and the current step.
        var horizon = (int)(lead.Ticks / Step.Ticks) + 2;
        var last = values.Length - 1;
        var output = new UsageSeries(history.Start + (Step * last), Step, []); // begins with the last known value
        var test = new BackTest(values, horizon);
        if (test.Steps < MinTestedSteps)
            return new(ForecastModel.None, 0, 0, lead, output);

        var outputSteps = horizon + ExtraSteps;
        var mean = values.Where(float.IsFinite).Average();
        // The baseline predicts the mean, the last value, or their midpoint. On noise, the mean beats the last value.
        var baselineError = ResidualWeights.Min(residualWeight =>
            test.ErrorOf((origin, _) => float.Lerp(mean, values[origin], residualWeight)));
        var best = Candidates(values, mean, test.FirstOrigin, outputSteps)
            .Select(candidate => (Candidate: candidate, Error: test.ErrorOf(candidate.Predict)))
            .MinBy(tested => tested.Error);
        var predicted = Enumerable.Range(last + 1, outputSteps).Select(step => best.Candidate.Predict(last, step));
        return new(
            best.Candidate.Model, best.Error, baselineError, lead,
            output with { Values = [values[last], .. predicted] });
    }

    private static IEnumerable<Candidate> Candidates(float[] values, float mean, int firstOrigin, int outputSteps)
    {
        yield return new(ForecastModel.Trend, (origin, target) => Trend(values, origin, target));

        // Added to both sides of a ratio, so that two values near zero cannot scale the whole pattern.
        var damping = Math.Max(0.05f * mean, 1e-9f);
        // A 7-day median ignores weekends. A 3-day median adapts to a shift, such as daylight saving time, in two days.
        (ForecastModel Model, Func<int, float> At)[] patterns =
        [
            (ForecastModel.Daily, step => MedianOfDays(values, step, 7)),
            (ForecastModel.Daily, step => MedianOfDays(values, step, 3)),
            (ForecastModel.Weekly, step => CappedWeekBefore(values, step)),
        ];
        foreach (var (model, at) in patterns)
        {
            var pattern = new float[values.Length + outputSteps];
            for (var step = Math.Max(0, firstOrigin - ScaleWindow); step < pattern.Length; step++)
                pattern[step] = at(step);
            var scales = ScaleFactors(values, pattern, firstOrigin, damping);
            foreach (var residualWeight in ResidualWeights)
                yield return new(model, Seasonal(values, pattern, scales, residualWeight));
        }
    }

    /// <summary>Predicts the pattern, scaled to the recent load, plus a fraction of the latest residual.</summary>
    private static Predictor Seasonal(float[] values, float[] pattern, float[] scales, float residualWeight) =>
        (origin, target) =>
        {
            var residual = values[origin] - (scales[origin] * pattern[origin]);
            var correction = float.IsNaN(residual) ? 0 : residualWeight * residual;
            return Math.Max(0, (scales[origin] * pattern[target]) + correction);
        };

    private static float Trend(float[] values, int origin, int target)
    {
        Span<float> changes = stackalloc float[TrendWindow];
        for (var lag = 0; lag < changes.Length; lag++)
            changes[lag] = At(values, origin - lag) - At(values, origin - lag - 1);
        return Math.Max(0, values[origin] + (LowerMedian(changes, atLeast: 3) * (target - origin)));
    }

    private static float MedianOfDays(float[] values, int step, int days)
    {
        Span<float> earlier = stackalloc float[days];
        for (var day = 0; day < days; day++)
            earlier[day] = At(values, step - ((day + 1) * Day));
        return LowerMedian(earlier, atLeast: 2);
    }

    /// <summary>The value a week earlier. It may be a spike, so it is capped by the same time on other days.</summary>
    private static float CappedWeekBefore(float[] values, int step)
    {
        var highest = float.NaN;
        for (var other = step - Day; other >= 0; other -= Day)
            if (other != step - Week)
                highest = float.MaxNumber(highest, values[other]);
        return Math.Min(At(values, step - Week), 1.5f * highest);
    }

    /// <summary>For each step, the recent ratio of the values to the pattern, to follow a shift in load.</summary>
    private static float[] ScaleFactors(float[] values, float[] pattern, int firstOrigin, float damping)
    {
        var scales = new float[values.Length];
        Span<float> ratios = stackalloc float[ScaleWindow];
        for (var step = firstOrigin; step < scales.Length; step++)
        {
            for (var lag = 0; lag < ratios.Length; lag++)
                ratios[lag] = (At(values, step - lag) + damping) / (At(pattern, step - lag) + damping);
            var scale = LowerMedian(ratios, atLeast: 3);
            // The factor is capped, because unusual load at night would otherwise multiply the day's predicted peak.
            scales[step] = float.IsNaN(scale) ? 1 : Math.Min(scale, 2);
        }
        return scales;
    }

    private static float At(float[] values, int step) => step < 0 ? float.NaN : values[step];

    /// <summary>Ignores NaN, and sorts the values in place by insertion.</summary>
    private static float LowerMedian(Span<float> values, int atLeast)
    {
        var count = 0;
        foreach (var value in values)
        {
            if (float.IsNaN(value))
                continue;
            var index = count++;
            for (; index > 0 && values[index - 1] > value; index--)
                values[index] = values[index - 1];
            values[index] = value;
        }
        return count < atLeast ? float.NaN : values[(count - 1) / 2];
    }

    private sealed record Candidate(ForecastModel Model, Predictor Predict);

    private sealed class BackTest
    {
        private readonly float[] _values;
        private readonly int _horizon;
        private readonly List<(int Origin, double Weight)> _origins = [];

        public BackTest(float[] values, int horizon)
        {
            (_values, _horizon) = (values, horizon);
            FirstOrigin = Math.Max(0, values.Length - horizon - Week);
            var decay = Math.Pow(0.5, 1.0 / ErrorHalfLife);
            var weight = 1.0;
            for (var origin = values.Length - 1 - horizon; origin >= FirstOrigin; origin--, weight *= decay)
                if (!float.IsNaN(values[origin] + values[origin + horizon]))
                    _origins.Add((origin, weight));
        }

        public int FirstOrigin { get; }

        public int Steps => _origins.Count;

        /// <summary>The mean absolute error, weighted by recency. A missing prediction is replaced with the value at
        /// the origin, so that all models are scored on the same steps.</summary>
        public double ErrorOf(Predictor predict)
        {
            double errors = 0, weights = 0;
            foreach (var (origin, weight) in _origins)
            {
                var predicted = predict(origin, origin + _horizon);
                errors += weight * Math.Abs(
                    _values[origin + _horizon] - (float.IsNaN(predicted) ? _values[origin] : predicted));
                weights += weight;
            }
            return errors / weights;
        }
    }
}
