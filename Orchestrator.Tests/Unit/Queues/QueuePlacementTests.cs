using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Tests.Unit.Scheduling;

namespace Orchestrator.Tests.Unit.Queues;

/// <summary>Queues together with placement rules, the usage strategy, memory pressure and rebalancing.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class QueuePlacementTests
{
    private const string Pressure = "engine.swarmnet.memory-pressure=low";

    private readonly QueueRig _rig = new();

    private ServiceTask[] Preempted => [.. _rig.State.Tasks.Values.Where(task => task.Eviction?.Preemptor is not null)];

    [TestCase("max=1")]
    [TestCase("affinity=service!=web")]
    public void Replicas_that_exclude_each_other_do_not_reclaim_the_same_node(string rule)
    {
        _rig.SetNode("a", "cpu=4");
        _rig.SetQueue("red", "cpu=2 reclaim=guarantee");
        _rig.AddService("default", "batch", 4, "cpu=1");
        _rig.Settle();
        _rig.DelaysStops = true;
        _rig.AddService("red", "web", 2, $"cpu=1 {rule}");
        _rig.Wait(TimeSpan.FromSeconds(30));
        Assert.That(Preempted, Has.Length.EqualTo(1));
    }

    [Test]
    public void An_update_reclaims_only_when_its_old_task_is_overdue()
    {
        _rig.SetNode("a", "cpu=2");
        _rig.SetQueue("red", "cpu=100% reclaim=guarantee");
        var web = _rig.AddService("red", "web", 1, "cpu=2 port=80");
        _rig.Settle();
        _rig.SetNode("b", "cpu=2");
        _rig.AddService("default", "batch", 1, "cpu=2");
        _rig.Settle();
        _rig.DelaysStops = true;
        _rig.Update(web, "image=app:2");
        _rig.Wait(TimeSpan.FromSeconds(30));
        Assert.That(Preempted, Is.Empty);
        _rig.Wait(TimeSpan.FromSeconds(60));
        Assert.That(Preempted, Has.Length.EqualTo(1));
    }

    [Test]
    public void Nothing_is_reclaimed_on_a_node_under_memory_pressure()
    {
        _rig.SetNode("a", "cpu=2");
        _rig.SetQueue("red", "cpu=1 reclaim=guarantee");
        _rig.AddService("default", "batch", 2, "cpu=1");
        _rig.Settle();
        _rig.SetNode("a", Pressure);
        var web = _rig.AddService("red", "web", 1, "cpu=1");
        _rig.Wait(TimeSpan.FromSeconds(30));
        Assert.That(Preempted, Is.Empty);
        _rig.Plane.ChangeNode("a", node => node with { Description = node.Description.WithMemoryPressure("") });
        _rig.Settle();
        Assert.That(NodesOf(web), Is.EqualTo("a"));
    }

    [Test]
    public void A_restart_returns_to_a_node_under_pressure_once_the_other_nodes_are_full([Values] bool hasQueues)
    {
        _rig.SetNode("a", "cpu=2");
        if (hasQueues)
            _rig.SetQueue("default", "weight=1");
        var web = _rig.AddService("default", "web", 2, "cpu=1");
        _rig.Settle();
        _rig.SetNode("a", Pressure);
        _rig.SetNode("b", "cpu=1");
        foreach (var task in _rig.Plane.Running(web))
            _rig.Plane.Report(task, TaskState.Failed);
        _rig.Wait(TimeSpan.FromSeconds(30));
        Assert.That(NodesOf(web), Is.EqualTo("a b"));
    }

    [Test]
    public void A_burst_of_two_queues_counts_towards_the_loads()
    {
        foreach (var node in "a b c".Split(' '))
            _rig.SetNode(node, "cpu=4");
        _rig.SetQueue("red", "weight=1");
        var usage = new StoryUsage(_rig.Plane);
        usage.Set("a", [("cpu", "1.5")]);
        usage.Sample([]);
        var services = Enumerable.Range(0, 5)
            .Select(at => _rig.AddService(at % 2 == 0 ? "red" : "default", $"s{at}", 1, "cpu=1 strategy=usage")).ToArray();
        _rig.Settle();
        Assert.That(NodesOf(services), Is.EqualTo("a b b c c"));
    }

    [Test]
    public void The_usage_strategy_spreads_by_the_autoscaled_count()
    {
        _rig.SetNode("a", "cpu=4");
        _rig.SetNode("b", "cpu=4");
        var usage = new StoryUsage(_rig.Plane);
        usage.Set("b", [("cpu", "2.8")]);
        usage.Sample([]);
        var web = _rig.AddService("default", "web", 1, "cpu=0.01 strategy=usage label.swarmnet.autoscale=min=6,max=9,cpu=70%");
        _rig.Settle();
        Assert.That(NodesOf(web), Is.EqualTo("a a a a a b"));
    }

    [Test]
    public void Rebalancing_moves_no_task_to_a_held_node()
    {
        _rig.SetNode("a", "cpu=2");
        _rig.SetQueue("default", "weight=1");
        var web = _rig.AddService("default", "web", 2, "cpu=1");
        _rig.Settle();
        _rig.SetNode("b", "cpu=4");
        _rig.AddService("default", "jobs", 2, "cpu=1 job=2");
        _rig.Settle();
        _rig.AddService("default", "large", 1, "cpu=4");
        _rig.Settle();
        Assert.That(Moves(), Is.EqualTo(1));
        _rig.Wait(TimeSpan.FromSeconds(61));
        Assert.That(Moves(), Is.Zero);

        int Moves() => Rebalancer.Plan(
            _rig.State, new RebalanceScope([_rig.State.Service(web)!], 10, WithLocalData: false), _rig.Plane.Now).Moves.Length;
    }

    private string NodesOf(params ServiceId[] services) => string.Join(' ', services
        .SelectMany(service => _rig.Plane.Running(service)).Select(task => task.NodeId?.Value).Order(StringComparer.Ordinal));
}
