using Orchestrator.Control.Autoscaling.Forecasting;

namespace Orchestrator.Tests.Unit.Autoscaling.Forecasting;

internal sealed class ForecasterTests
{
    private const int Hour = 12;
    private const int Day = 24 * Hour;
    private const int Nine = 9 * Hour;
    private static readonly DateTimeOffset Monday = new(2026, 1, 5, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Lead = TimeSpan.FromMinutes(1);

    [Test]
    public void A_daily_rise_is_predicted_one_start_time_and_a_margin_ahead()
    {
        var forecast = Fit((4 * Day) + Nine - 1, Office);

        Assert.That((forecast.Model, forecast.BeatsNaive), Is.EqualTo((ForecastModel.Daily, true)));
        Assert.That(forecast.PeakAt(At((4 * Day) + Nine).AddSeconds(-136)), Is.EqualTo(2));
        Assert.That(forecast.PeakAt(At((4 * Day) + Nine).AddSeconds(-134)), Is.EqualTo(10));
    }

    [Test]
    public void A_longer_start_time_looks_further_ahead()
    {
        var forecast = Fit((4 * Day) + Nine - 4, Office, TimeSpan.FromMinutes(20));

        Assert.That(forecast.PeakAt(At((4 * Day) + Nine - 4)), Is.EqualTo(10));
    }

    [Test]
    public void A_jump_within_a_step_is_located_by_the_mean_of_the_step()
    {
        // The mean of 2 for four minutes and 10 for one.
        var forecast = Fit((4 * Day) + Nine - 1, step => step % Day == Nine - 1 ? 3.6f : Office(step));
        var jump = At((4 * Day) + Nine).AddMinutes(-1);

        Assert.That(forecast.PeakAt(jump.AddSeconds(-140)), Is.EqualTo(3.6f));
        Assert.That(forecast.PeakAt(jump.AddSeconds(-130)), Is.EqualTo(10));
    }

    [TestCase(12, 2, TestName = "A_quiet_Saturday_is_predicted")]
    [TestCase(14, 10, TestName = "The_Monday_after_a_quiet_weekend_is_predicted")]
    public void Weekends(int day, int expected) =>
        Assert.That(PeakBefore((day * Day) + Nine, step => step / Day % 7 >= 5 ? 2 : Office(step)),
            Is.EqualTo(expected));

    [TestCase(13, TestName = "A_spike_of_yesterday_is_not_repeated")]
    [TestCase(7, TestName = "A_spike_of_last_week_is_not_repeated")]
    public void Spikes(int day) =>
        Assert.That(
            PeakBefore((14 * Day) + Hour, step => step == (day * Day) + Hour ? 500 : step / Day % 7 >= 5 ? 2 : Office(step)),
            Is.AtMost(3));

    [Test]
    public void A_level_shift_scales_the_pattern() =>
        Assert.That(PeakBefore((6 * Day) + Nine, step => Office(step) * (step >= 6 * Day ? 1.5f : 1)),
            Is.EqualTo(15).Within(10).Percent);

    [Test]
    public void A_change_of_the_clocks_is_followed_within_three_days() =>
        Assert.That(PeakBefore((13 * Day) + Nine - Hour, step => Office(step >= 10 * Day ? step + Hour : step)),
            Is.EqualTo(10));

    [Test]
    public void Gaps_are_not_read_as_zero()
    {
        var random = new Random(1);

        Assert.That(
            PeakBefore((8 * Day) + Nine, step =>
                step / Day == 7 || step >= (8 * Day) + Nine - 3 || random.Next(10) == 0 ? float.NaN : Office(step)),
            Is.EqualTo(10));
    }

    [Test]
    public void A_steady_rise_is_extrapolated_without_a_day_of_history()
    {
        var forecast = Fit(3 * Hour, step => step);

        Assert.That((forecast.Model, forecast.BeatsNaive), Is.EqualTo((ForecastModel.Trend, true)));
        Assert.That(forecast.PeakAt(At(3 * Hour).AddMinutes(1)), Is.EqualTo((3 * Hour) + 1));
    }

    [Test]
    public void Random_walks_do_not_beat_the_naive_forecast([Seeds(10)] int seed)
    {
        var (random, value) = (new Random(seed), 100f);

        Assert.That(Fit(14 * Day, _ => value += random.NextSingle() - 0.5f).BeatsNaive, Is.False);
    }

    [Test]
    public void Noise_around_a_constant_does_not_beat_the_naive_forecast([Values(0f, 0.5f, 0.8f)] float memory)
    {
        var (random, noise) = (new Random(1), 0f);

        Assert.That(Fit(14 * Day, _ => 10 + (noise = (memory * noise) + random.NextSingle() - 0.5f)).BeatsNaive, Is.False);
    }

    [Test]
    public void A_constant_does_not_beat_the_naive_forecast([Values(0, 5)] int value) =>
        Assert.That(Fit(5 * Day, _ => value).BeatsNaive, Is.False);

    [Test]
    public void A_pattern_that_has_ended_is_no_longer_predicted() =>
        Assert.That(PeakBefore((13 * Day) + Nine, step => step < 10 * Day ? Office(step) : 2) ?? 2, Is.EqualTo(2));

    [TestCase(0)]
    [TestCase(2 * Hour)]
    public void A_short_history_gives_no_forecast(int steps)
    {
        var forecast = Fit(steps, step => step);

        Assert.That((forecast.Model, forecast.BeatsNaive), Is.EqualTo((ForecastModel.None, false)));
        Assert.That(forecast.PeakAt(At(steps)), Is.Null);
    }

    [Test]
    public void A_forecast_expires_and_does_not_apply_to_the_past()
    {
        var forecast = Fit(4 * Day, Office);

        Assert.That(forecast.PeakAt(At((4 * Day) + 2)), Is.Not.Null);
        Assert.That(forecast.PeakAt(At((4 * Day) + 4)), Is.Null);
        Assert.That(forecast.PeakAt(At((4 * Day) - 1)), Is.Null);
    }

    [Test]
    public void Any_values_give_a_finite_and_non_negative_peak_or_none()
    {
        float[] odd = [float.NaN, float.PositiveInfinity, float.NegativeInfinity, -1, 0, 1e-30f, 1e15f, float.MaxValue];
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var (steps, oddness) = (random.Next(4 * Day), random.NextDouble());
            var forecast = Fit(steps, step => random.NextDouble() < oddness ? odd[random.Next(odd.Length)] : Office(step),
                TimeSpan.FromMinutes(random.Next(-10, 100)));

            for (var step = steps - 2; step < steps + 15; step++)
                Assert.That(forecast.PeakAt(At(step)) ?? 0, Is.InRange(0, float.MaxValue), $"seed {seed}");
        }
    }

    private static float Office(int step) => step % Day is >= Nine and < 17 * Hour ? 10 : 2;

    private static DateTimeOffset At(int step) => Monday + (Forecaster.Step * step);

    private static Forecast Fit(int steps, Func<int, float> valueAt, TimeSpan? lead = null)
    {
        var first = Math.Max(0, steps - (14 * Day));
        return Forecaster.Fit(
            new(At(first), Forecaster.Step, [.. Enumerable.Range(first, steps - first).Select(valueAt)]), lead ?? Lead);
    }

    /// <returns>the value that is used a minute before the step; null if the forecast is not in use</returns>
    private static double? PeakBefore(int step, Func<int, float> valueAt) =>
        Fit(step - 1, valueAt) is { BeatsNaive: true } forecast ? forecast.PeakAt(At(step).AddMinutes(-1)) : null;
}
