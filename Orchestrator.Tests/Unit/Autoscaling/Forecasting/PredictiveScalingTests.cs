using Orchestrator.Tests.Support.Autoscaling.Forecasting;

namespace Orchestrator.Tests.Unit.Autoscaling.Forecasting;

/// <summary>The bounds of <c>scripts/bench.sh autoscale</c>, on one day after three days of history.</summary>
internal sealed class PredictiveScalingTests
{
    private static readonly TimeSpan StartDelay = TimeSpan.FromMinutes(1);

    [TestCase("daily_ramp")]
    [TestCase("scheduled_bursts")]
    [Category("Slow")]
    public void Prediction_halves_the_time_under_provisioned_on_periodic_load(string shape)
    {
        var (hpa, predictive, _) = ReplayComparison.Of(LoadShapes.Generate(shape, seed: 11, days: 4), StartDelay, 3);

        Assert.That(hpa.UnderProvisioned, Is.Positive);
        Assert.That(predictive.UnderProvisioned, Is.AtMost(hpa.UnderProvisioned / 2));
        Assert.That(predictive.ReplicaHours, Is.AtMost(hpa.ReplicaHours * 1.1));
    }

    [Test]
    [Category("Slow")]
    public void Prediction_is_no_worse_on_random_bursts()
    {
        var (hpa, predictive, _) =
            ReplayComparison.Of(LoadShapes.Generate("random_bursts", seed: 11, days: 4), StartDelay, 3);

        Assert.That(predictive.UnderProvisioned, Is.Positive.And.AtMost(hpa.UnderProvisioned));
        Assert.That(predictive.ReplicaHours, Is.AtMost(hpa.ReplicaHours * 1.01));
    }

    [Test]
    public void A_replay_counts_the_start_delay_as_under_provisioned_and_as_replica_hours()
    {
        float[] demand = [.. Enumerable.Repeat(3f, 3600 / LoadShapes.TickSeconds)];

        var result = LoadReplay.Run(demand, StartDelay, warmUpDays: 0, _ => 4);

        Assert.That(result.UnderProvisioned, Is.EqualTo(1.25).Within(1e-9));
        Assert.That(result.ReplicaHours, Is.EqualTo(4 - (2 * 15 / 3600.0)).Within(1e-9));
    }
}
