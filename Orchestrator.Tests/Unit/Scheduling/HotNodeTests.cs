using Orchestrator.Control;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Usage;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Node a runs four services of 0.9 of its 4 CPUs each, and node b is idle.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class HotNodeTests
{
    private readonly ControlPlane _plane = new();
    private readonly RebalancingController _controller = new();

    public HotNodeTests()
    {
        AddNode("a");
        for (var at = 0; at < 4; at++)
            _plane.AddService($"s{at}", 1, spec => spec with
            {
                Labels = StringMap.Empty.Add("swarmnet.strategy", "usage").Add("swarmnet.rebalance", "auto"),
            });
        _plane.Converge();
        AddNode("b");
        _plane.Advance(TimeSpan.FromMinutes(10));
        Sample(0.9);
    }

    [Test]
    public void Automatic_relief_waits_until_the_node_was_hot_for_two_minutes()
    {
        double[] loads = [0.9, 0.9, 0.9, 0.1, 0.9, 0.9, 0.9, 0.9];
        foreach (var cores in loads)
        {
            Sample(cores);
            var decision = Decide();
            Assert.That((decision.Parts.Length, decision.RequeueAt), Is.EqualTo((0, (DateTimeOffset?)_plane.Now.AddSeconds(30))));
            _plane.Advance(TimeSpan.FromSeconds(30));
        }
        Assert.That(Decide().Parts, Has.Length.EqualTo(2));
    }

    [Test]
    public void Moves_under_way_count_at_every_stage()
    {
        _plane.Apply([.. Rebalancer.Evict(Plan(most: 1).Moves, _plane.Now)]);
        Action[] stages = [() => { }, () => _plane.Settle(), () => _plane.RunAgents(), () => _plane.Settle(), _plane.Converge];
        foreach (var stage in stages)
        {
            stage();
            Assert.That(Plan().Moves.Single().Why, Is.EqualTo("the load of a is 68%; after the move, 45%, and 45% on b"));
        }
    }

    [Test]
    public void Heat_must_show_in_both_the_prediction_and_the_latest_sample([Values] bool isSpike)
    {
        var nodes = _plane.Usage.Nodes.ToDictionary();
        var (a, cool) = (new NodeId("a"), new UsageRates(1, 0, 0, 0));
        nodes[a] = isSpike ? nodes[a] with { Predicted = cool } : nodes[a] with { Report = nodes[a].Report with { Host = cool } };
        _plane.Usage = _plane.Usage with { Nodes = nodes };
        Assert.That(Plan().Moves, Is.Empty);
    }

    [TestCase(29, 22.5)]
    [TestCase(30, 2.5)]
    public void A_task_counts_with_its_usual_usage_until_it_has_warmed_up(int seconds, double percent)
    {
        var service = new ServiceId("id-s0");
        _plane.Scale(service, 2);
        _plane.Converge();
        _plane.Advance(TimeSpan.FromSeconds(seconds));
        var typical = _plane.Usage.Averages;
        Sample(0.1);
        var explainer = new Explainer(_plane.State, _plane.Now, _plane.Usage with { Averages = typical });
        var verdict = (EligibleNode)explainer.VerdictOf(_plane.State.Revision(service, 1)!, _plane.State.Node(new("b"))!);
        Assert.That(verdict.Score.Load!.CpuPercent, Is.EqualTo(percent).Within(0.01));
    }

    [Test]
    public void A_new_leader_moves_nothing_until_the_target_has_reported()
    {
        _plane.Usage = _plane.Usage with { Nodes = _plane.Usage.Nodes.Where(node => node.Key.Value == "a").ToDictionary() };
        Assert.That(Plan().Moves, Is.Empty);
        Assert.That(Plan().HotNodes.Single().LoadPercent, Is.EqualTo(90).Within(0.01));
        _plane.Usage = UsageSnapshot.Empty;
        Assert.That(Plan().Moves, Is.Empty);
    }

    [Test]
    public void Making_usage_the_default_strategy_wakes_the_controller()
    {
        _plane.AddCluster();
        var before = _plane.State;
        _plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { Strategy = SchedulingStrategy.Usage } });
        Assert.That(_controller.KeysOf(_plane.Store.ChangeSince(before.Index)!, before), Is.Not.Empty);
    }

    private void AddNode(string name) => _plane.AddNode(name);

    private void Sample(double cores) => _plane.Usage = UsageReports.Exact(_plane.Now, _plane.State.Nodes.Values.Select(
        node => (node.Id, UsageReports.Of(_plane.State, node.Id, _ => new(cores, 0, 0, 0), UsageRates.Zero))));

    private ControllerDecision Decide() => _controller.Decide(new(_plane.State, _plane.Now, _plane.Ids) { Usage = _plane.Usage }, "all");

    private RebalancePlan Plan(int most = 10) => Rebalancer.Plan(
        _plane.State, new RebalanceScope(_plane.State.Services.Values, most, WithLocalData: false), _plane.Now, _plane.Usage);
}
