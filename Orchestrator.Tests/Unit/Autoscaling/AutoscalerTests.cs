using Orchestrator.Control.Autoscaling;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Autoscaling;

public sealed class AutoscalerTests
{
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [TestCase(4, 4, 0, 100, 8, TestName = "Twice_the_target_doubles_the_count")]
    [TestCase(4, 4, 0, 25, 2, TestName = "Half_the_target_halves_the_count")]
    [TestCase(10, 10, 0, 55, 10, TestName = "Ten_percent_above_is_tolerated")]
    [TestCase(10, 10, 0, 45, 10, TestName = "Ten_percent_below_is_tolerated")]
    [TestCase(10, 10, 0, 56, 12, TestName = "More_than_the_tolerance_rounds_up")]
    [TestCase(10, 2, 0, 200, 10, TestName = "Pending_tasks_count_as_idle_on_the_way_up")]
    [TestCase(4, 3, 0, 100, 6, TestName = "Pending_tasks_only_damp_the_way_up")]
    [TestCase(4, 2, 2, 75, 4, TestName = "Missing_samples_never_reverse_the_direction")]
    [TestCase(10, 8, 2, 5, 5, TestName = "Missing_samples_count_as_fully_used_on_the_way_down")]
    [TestCase(4, 0, 4, 0, 4, TestName = "Without_samples_the_count_stays")]
    public void A_metric_follows_the_rules_of_Kubernetes(int current, int measured, int missing, double percent, int expected)
    {
        var policy = Policy("max=99,cpu=50%");
        var reading = new MetricReading(policy.Targets[0], percent * measured, measured) { Missing = missing };
        Assert.That(reading.Evaluate(policy, current).Replicas, Is.EqualTo(expected));
    }

    [TestCase("query=10", 95, 10)]
    [TestCase("query-value=10", 20, 6, Description = "of the three that are ready")]
    [TestCase("query=0.000001", 1e300, int.MaxValue)]
    public void A_query_is_a_total_or_a_value(string target, double result, int expected)
    {
        var policy = Policy($"max=99,{target}");
        Assert.That(new MetricReading(policy.Targets[0], result, 3).Evaluate(policy, 4).Replicas, Is.EqualTo(expected));
    }

    [TestCase("", "0:5 15:10 30:20 45:40")]
    [TestCase(",up-window=10s", "10:5 25:10 40:20 55:40")]
    [TestCase(",up-rate=3/20s,up-rate=100%/20s,up-select=min", "0:2 20:4 40:7")]
    [TestCase(",up-select=disabled", "")]
    public void Scaling_up_follows_the_window_and_the_rates(string behavior, string expected) =>
        Assert.That(Replay($"max=40,rps=1{behavior}", 1, 60, _ => 100), Is.EqualTo(expected));

    [TestCase("", "300:2")]
    [TestCase(",down-window=0s,down-rate=50%/2m", "1:5 121:2")]
    public void A_new_autoscaler_scales_down_only_after_a_whole_window(string behavior, string expected) =>
        Assert.That(Replay($"min=2,max=40,rps=1{behavior}", 10, 400, _ => 0), Is.EqualTo(expected));

    [Test]
    public void Scaling_down_follows_the_highest_recommendation_in_the_window() =>
        Assert.That(Replay("max=40,rps=1", 10, 600, second => second == 200 ? 6 : 2), Is.EqualTo("300:6 500:2"));

    [TestCase(5, "300:1")]
    [TestCase(600, "1000:1")]
    public void Only_a_long_gap_in_the_data_restarts_the_window(int gap, string expected) =>
        Assert.That(Replay("max=40,rps=1", 10, 1100, second => second >= 100 && second < 100 + gap ? double.NaN : 0), Is.EqualTo(expected));

    [TestCase(0, 4, ScalingLimit.MissingData)]
    [TestCase(7, 7, ScalingLimit.None)]
    public void A_failing_metric_blocks_scaling_down_but_not_up(double requests, int expected, ScalingLimit limit)
    {
        var policy = Policy("max=9,cpu=1,rps=1,down-window=0s");
        var scaler = new Autoscaler(policy);
        ImmutableArray<MetricReading> readings = [MetricReading.Failed(policy.Targets[0], "none"), new(policy.Targets[1], requests, 4)];
        scaler.Decide(new(Start, 4, readings));
        var decision = scaler.Decide(new(Start.AddSeconds(1), 4, readings));
        Assert.That((decision.To, decision.Limit), Is.EqualTo((expected, limit)));
    }

    [TestCase(20, "10:4 310:1")]
    [TestCase(350, "10:4 351:1")]
    public void Tasks_that_a_forecast_starts_stay_for_a_window_or_until_it_ends(int end, string expected) =>
        Assert.That(Replay("max=9,rps=1,predict=true,up-window=1m", 1, 400, _ => 1, second => second >= 10 && second <= end ? 4 : 0), Is.EqualTo(expected));

    [TestCase("", 4, ScalingLimit.Rate)]
    [TestCase(",up-rate=100%/1m", 1, ScalingLimit.Rate)]
    [TestCase(",up-select=disabled", 1, ScalingLimit.Disabled)]
    public void A_forecast_follows_the_rates_from_zero(string behavior, int expected, ScalingLimit limit)
    {
        var decision = new Autoscaler(Policy($"min=0,max=50,rps=1{behavior}")).Decide(new(Start, 0, []) { ForecastMinimum = 40 });
        Assert.That((decision.To, decision.Limit), Is.EqualTo((expected, limit)));
    }

    [TestCase(0, TrafficDemand.None, 0, 0)]
    [TestCase(0, TrafficDemand.Wanted, 0, 1)]
    [TestCase(0, TrafficDemand.Idle, 3, 3)]
    [TestCase(1, TrafficDemand.None, 0, 1)]
    [TestCase(1, TrafficDemand.Idle, 0, 0)]
    [TestCase(1, TrafficDemand.Idle, 1, 1)]
    public void Only_requests_and_forecasts_move_a_service_to_and_from_zero(int current, TrafficDemand demand, int floor, int expected)
    {
        var policy = Policy("min=0,max=9,rps=1");
        var input = new ScalingInput(Start, current, [new(policy.Targets[0], 0, current)]) { Traffic = demand, ForecastMinimum = floor };
        Assert.That(new Autoscaler(policy).Decide(input).To, Is.EqualTo(expected));
    }

    [Test]
    public void Random_load_stays_within_bounds_and_never_flaps()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var (random, load) = (new Random(seed), 0.0);
            var (count, lastUp) = (5, 0);
            foreach (var change in Replay("min=2,max=30,rps=1,down-window=1m", count, 1000, _ => load = random.Next(20) > 0 ? load
                : random.Next(8) == 0 ? double.NaN : random.Next(50)).Split(' '))
            {
                var (at, to) = (int.Parse(change.Split(':')[0], null), int.Parse(change.Split(':')[1], null));
                Assert.That(to is >= 2 and <= 30 && (to > count || at - lastUp >= 60), $"seed {seed}: {change}");
                (count, lastUp) = (to, to > count ? at : lastUp);
            }
        }
    }

    private static AutoscalePolicy Policy(string text) => AutoscaleSyntax.Parse(text).Value!;

    /// <returns>each change as SECOND:COUNT</returns>
    private static string Replay(string text, int count, int seconds, Func<int, double> load, Func<int, int>? floor = null)
    {
        var (policy, changes) = (Policy(text), new List<string>());
        var scaler = new Autoscaler(policy);
        for (var second = 0; second < seconds; second++)
        {
            var next = scaler.Decide(new(Start.AddSeconds(second), count, [new(policy.Targets[0], load(second), count)]) { ForecastMinimum = floor?.Invoke(second) ?? 0 }).To;
            if (next != count)
                changes.Add($"{second}:{count = next}");
        }
        return string.Join(' ', changes);
    }
}
