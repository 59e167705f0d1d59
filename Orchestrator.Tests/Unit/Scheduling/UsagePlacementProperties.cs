using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Support.Scheduling;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>The usage strategy in generated clusters, next to the other strategies and with changing snapshots.</summary>
public sealed class UsagePlacementProperties
{
    [Test]
    public void A_scheduler_with_caches_decides_as_a_new_one([Seeds(60)] int seed)
    {
        var (cluster, cached) = (new GeneratedCluster(seed, withUsage: true), new Scheduler());
        foreach (var _ in cluster.Decisions())
            for (var attempt = 0; attempt < 2; attempt++) // the first decision is never stored
            {
                var usage = NextSnapshot(cluster.Plane);
                Assert.That(
                    Nodes(cached.Decide(cluster.Plane.State, cluster.Now, 1, usage: usage)),
                    Is.EqualTo(Nodes(new Scheduler().Decide(cluster.Plane.State, cluster.Now, 1, usage: usage))));
            }
    }

    [Test]
    public void A_burst_is_placed_as_in_successive_decisions_and_as_explained([Seeds(60)] int seed)
    {
        var cluster = new GeneratedCluster(seed, withUsage: true) { UsesRandom = false };
        var plane = cluster.Plane;
        for (var round = 0; round < 3; round++)
        {
            var id = cluster.AddServiceAlone();
            var usage = NextSnapshot(plane);
            foreach (var (task, node, grant) in new Scheduler().Decide(plane.State, plane.Now, 1, usage: usage).Placed)
            {
                Assert.That(new Scheduler().Decide(plane.State, plane.Now, 1, usage: usage).Placed[0].Node.Id, Is.EqualTo(node.Id));
                Assert.That(new Explainer(plane.State, plane.Now, usage).Explain(plane.State.Revision(id, 1)!).Best[0].Node.Id,
                    Is.EqualTo(node.Id));
                Assert.That(GeneratedCluster.Fits(plane.State, task, node));
                plane.Apply(Change.Update(task with
                {
                    NodeId = node.Id, Allocation = grant, Status = task.Status with { State = TaskState.Assigned },
                }));
            }
            cluster.Disturb();
        }
    }

    [Test]
    public void Other_strategies_never_read_the_snapshot([Seeds(10)] int seed)
    {
        var (cluster, scheduler) = (new GeneratedCluster(seed), new Scheduler());
        foreach (var state in cluster.Decisions())
            Assert.That(
                Nodes(scheduler.Decide(state, cluster.Now, 1, usage: new UsageSnapshot { Nodes = null!, Averages = null! })),
                Is.EqualTo(Nodes(new Scheduler().Decide(state, cluster.Now, 1))));
    }

    [Test]
    public void Invalid_samples_still_place_every_task([Values(double.NaN, double.PositiveInfinity, -1, double.MaxValue)] double value)
    {
        var plane = new ControlPlane();
        NodeId[] nodes = [plane.AddNode("a").Id, plane.AddNode("b").Id];
        var web = plane.AddService("web", 2, spec => spec with { Labels = StringMap.Empty.Add("swarmnet.strategy", "usage") });
        plane.Converge();
        var rates = new UsageRates(value, value, value, value);
        plane.Usage = UsageReports.Exact(plane.Now, nodes.Select(node => (node, UsageReports.Of(plane.State, node, _ => rates, rates))));
        plane.Scale(web, 6);
        plane.Converge();
        Assert.That(plane.Running(web).CountBy(task => task.NodeId!.Value).Select(node => node.Value), Has.Exactly(2).EqualTo(3));
    }

    [Test]
    [Category("Slow")]
    public void On_a_skewed_workload_the_hottest_node_is_a_quarter_cooler_than_with_spread()
    {
        double Hottest(SchedulingStrategy strategy) => Enumerable.Range(1, 2)
            .Average(seed => SkewedWorkload.Run(strategy, nodes: 200, seconds: 300, seed).HottestPercent);
        Assert.That(Hottest(SchedulingStrategy.Usage), Is.LessThanOrEqualTo(0.75 * Hottest(SchedulingStrategy.Spread)));
    }

    [TestCase(1, 1, 1)]
    [TestCase(0, 1.5, 1.5)]
    [TestCase(0, 3, 2)]
    [TestCase(0, 10, 5)]
    public void An_unknown_task_counts_as_the_mean_plus_a_deviation_up_to_a_sixteenth_of_a_node(
        double first, double second, double expected)
    {
        var typical = new Dictionary<ServiceId, UsageRates> { [new("a")] = new(first, 0, 0, 0), [new("b")] = new(second, 0, 0, 0) };
        var demands = new UsageEstimator(typical, new(32 * LoadVector.Core, 0, 0, 0));
        Assert.That(demands.Assumed(reserved: null).Cpu, Is.EqualTo(expected * LoadVector.Core).Within(1));
    }

    [Test]
    public void Caches_do_not_change_a_long_run()
    {
        double Hottest(bool usesCaches) =>
            SkewedWorkload.Run(SchedulingStrategy.Usage, nodes: 50, seconds: 150, seed: 1, usesCaches: usesCaches).HottestPercent;
        Assert.That(Hottest(usesCaches: true), Is.EqualTo(Hottest(usesCaches: false)));
    }

    /// <summary>Demand is constant, but each sample is off by up to 30%.</summary>
    [Test]
    public void Automatic_relief_ends_and_moves_no_task_back([Seeds(6)] int seed)
    {
        var plane = new ControlPlane(seed);
        var (random, demand) = (plane.Random, new Dictionary<ServiceId, double>());
        plane.AddNode("n0");
        for (var at = 0; at < 8; at++)
            demand[plane.AddService($"s{at}", random.Next(1, 4), spec => spec with
            {
                Labels = StringMap.Empty.Add("swarmnet.strategy", "usage").Add("swarmnet.rebalance", "auto"),
            })] = 0.1 + (1.5 * Math.Pow(random.NextDouble(), 2));
        plane.Converge();
        for (var at = 1; at < 4; at++)
            plane.AddNode($"n{at}");
        double Hottest() => plane.State.Nodes.Values.Max(node => plane.State.TasksOn(node.Id).Values
            .Where(task => task.Status.State == TaskState.Running).Sum(task => demand[task.ServiceId]));
        var (before, start, controller, aggregator) = (Hottest(), plane.Now, new RebalancingController(), new UsageAggregator(plane.State));
        var left = new HashSet<(string Slot, NodeId? Node)>();
        for (var seconds = 5; seconds <= 3600; seconds += 5)
        {
            plane.Advance(TimeSpan.FromSeconds(5));
            foreach (var node in plane.State.Nodes.Values)
                aggregator.Add(new(node.Id, UsageReports.Of(plane.State, node.Id,
                    task => new(demand[task.ServiceId] * (0.7 + (0.6 * random.NextDouble())), 0, 0, 0), UsageRates.Zero), plane.Now, plane.Now - start));
            plane.Usage = aggregator.Snapshot(plane.State, plane.Now, plane.Now - start);
            if (seconds % 30 != 0)
                continue;
            foreach (var part in controller.Decide(new(plane.State, plane.Now, plane.Ids) { Usage = plane.Usage }, "all").Parts)
            {
                Assert.That(plane.Propose(part).Rejection, Is.Null);
                left.UnionWith(part.Changes.Select(change => change.Value).OfType<ServiceTask>().Select(task => (plane.State.NameOf(task), task.NodeId)));
                plane.Converge();
            }
            Assert.That(plane.State.Tasks.Values.Where(task => task.Status.State == TaskState.Running
                && left.Contains((plane.State.NameOf(task), task.NodeId))), Is.Empty, "no slot returns to a node that it has left");
        }
        Assert.That(left, Has.Count.InRange(1, demand.Keys.Sum(id => plane.Running(id).Length)));
        Assert.That(Hottest(), Is.LessThan(0.75 * before));
    }

    /// <summary>Sometimes keeps the snapshot, changes the weights, or leaves nodes without samples.</summary>
    private static UsageSnapshot NextSnapshot(ControlPlane plane)
    {
        var random = plane.Random;
        if (random.Next(5) == 0)
        {
            if (plane.State.Cluster is null)
                plane.AddCluster();
            plane.ChangeCluster(cluster => cluster with
            {
                Spec = cluster.Spec with { Labels = StringMap.Empty.Add(LabelNames.UsageWeights, $"cpu={random.Next(3)}") },
            });
        }
        if (random.Next(4) == 0)
            plane.ChangeNode(plane.State.Nodes.Keys.First(), node => node with
            {
                Spec = node.Spec with { Labels = node.Spec.Labels.SetItem(LabelNames.NodeWeight, $"{random.Next(1, 4)}") },
            });
        if (random.Next(3) == 0)
            return plane.Usage;
        UsageRates Any() => new(Math.Pow(random.NextDouble(), 3), random.Next(400) * ControlPlane.MiB, random.Next(10_000_000), 0);
        var next = UsageReports.Exact(plane.Now, plane.State.Nodes.Values.Where(_ => random.Next(4) > 0)
            .Select(node => (node.Id, UsageReports.Of(plane.State, node.Id, _ => Any(), Any()))));
        return plane.Usage = random.Next(2) == 0 ? next : next with { Averages = plane.Usage.Averages };
    }

    private static string[] Nodes(SchedulingDecision decision) => [.. decision.Placed.Select(placed => $"{placed.Task.Id} {placed.Node.Id}")];
}
