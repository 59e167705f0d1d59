using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Autoscaling.Forecasting;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Support.Autoscaling.Forecasting;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Idle services with a history of daily load are scaled ahead of it, while all the usual faults happen.</summary>
public sealed class PredictionSimulationTests
{
    private const int Max = 3;
    private const int Day = 288;
    private const string Policy = "min=1,max=3,cpu=1,predict=true,down-window=10s";

    [Test]
    public void Every_leader_follows_the_forecast_within_the_maximum() => Run(Enumerable.Range(1, 2));

    [Test]
    public void A_forecast_that_does_not_beat_the_naive_one_changes_nothing() =>
        Assert.That(ClusterSimulation.Failure(1, cluster => SetUp(cluster, isPeriodic: false, () => { })), Is.Null);

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 40));

    private static void Run(IEnumerable<int> seeds)
    {
        var raises = 0;
        foreach (var seed in seeds)
            Assert.That(ClusterSimulation.Failure(seed, cluster => SetUp(cluster, isPeriodic: true, () => raises++)), Is.Null);
        Assert.That(raises, Is.Positive, "the scenario must scale by forecasts");
    }

    private static void SetUp(SimulatedCluster cluster, bool isPeriodic, Action raised)
    {
        // The simulation begins at midnight, and the load of earlier days began five minutes later.
        var midnight = new DateTimeOffset(cluster.Hosts[0].Clock.Steady.UtcDateTime.Date, TimeSpan.Zero);
        float[] cpu = [.. Enumerable.Range(0, 5 * Day).Select(step => !isPeriodic || step % Day is >= 1 and < 24 ? 5 : 0.1f)];
        var history = new ListedHistory(midnight.AddDays(-4), _ => cpu);
        cluster.Usage.Default = _ => new(Cpu: 0.1);
        cluster.MoreControllers.Add(() => ControllerOf(new ForecastCache(history)));
        cluster.Observers.Add((before, after) =>
        {
            foreach (var record in after.All(StoredKinds.Autoscalers).Values)
            {
                var decision = record.Decisions[^1];
                if (before.AutoscalerOf(record.ServiceId)?.Meta.Version == record.Meta.Version
                    || decision.Cause != ScalingCause.Forecast)
                    continue;
                Require(isPeriodic && decision.Message.Contains("forecast in use", StringComparison.Ordinal),
                    "only a forecast that beats the naive one is used", decision);
                Require(decision.To <= Max, "a forecast respects the maximum", decision);
                Require(decision.To >= decision.From, "a forecast never lowers the count", decision);
                if (decision.To > decision.From)
                    raised();
            }
        });
        cluster.Goals.Add(() => cluster.Rules.State.Services.Values
            .Where(service => isPeriodic && AutoscaleOptions.Of(service.Spec) is not null
                && cluster.Rules.State.ReplicasOf(service) != Max)
            .Select(service => $"{service.Id} has not been scaled by its forecast").FirstOrDefault());
        EnableAutoscaling(cluster);
    }

    private static AutoscaleController ControllerOf(ForecastCache cache) => new()
    {
        ForecastMinimum = (context, service) =>
        {
            cache.Refresh(context.State, service.Id, context.Now);
            return cache.FloorAt(context.Now, context.State, service)!.Value;
        },
        ForecastText = (context, service) => cache.Describe(context.Now, service),
    };

    private static void EnableAutoscaling(SimulatedCluster cluster) => cluster.After(TimeSpan.FromSeconds(5), () =>
    {
        if (cluster.IsHealed)
            return;
        if (cluster.AnyManager() is { } manager && manager.State.Services.Values.FirstOrDefault(service =>
                service.Spec.Mode.Kind == ModeKind.Replicated && AutoscaleOptions.Of(service.Spec) is null) is { } plain)
        {
            var spec = plain.Spec with { Labels = plain.Spec.Labels.Add(AutoscaleOptions.Policy.Label, Policy) };
            var changes = UserWrites.Update(manager.State, plain, spec, manager.Clock.GetUtcNow());
            manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => { });
        }
        EnableAutoscaling(cluster);
    });

    private static void Require(bool holds, string rule, ScalingDecision decision) =>
        SafetyViolation.Unless(holds, rule, () => decision.Message);
}
