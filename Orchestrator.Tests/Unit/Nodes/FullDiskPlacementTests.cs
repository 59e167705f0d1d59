using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>A node with a full disk is the last resort for everything but additional tasks.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class FullDiskPlacementTests
{
    private readonly ControlPlane _plane = new();

    public FullDiskPlacementTests()
    {
        _plane.AddCluster();
        _plane.AddNode("a");
    }

    [Test]
    public void A_sidecar_follows_the_update_of_its_owner([Values(LabelNames.DiskFull, LabelNames.MemoryPressure)] string condition)
    {
        var owner = _plane.AddService("vpn", 1);
        var sidecar = _plane.AddService("app", 1, spec => spec with { Labels = spec.Labels.Add("swarmnet.network-from", "vpn") });
        Run();
        var old = _plane.Running(sidecar).Single();
        Set(condition);
        _plane.UpdateService(owner, spec => spec, template: true);
        Run();
        Assert.That(_plane.Running(sidecar).Select(task => task.Id), Has.One.Not.EqualTo(old.Id));
    }

    [TestCase(false, "a"), TestCase(true, "c")]
    public void The_tasks_of_a_lost_node_move_to_it_if_no_other_node_remains(bool hasOtherNode, string expected)
    {
        Set(LabelNames.DiskFull);
        _plane.AddNode("b");
        var web = _plane.AddService("web", 2);
        var sidecar = _plane.AddService("app", 1, spec => spec with { Labels = spec.Labels.Add("swarmnet.network-from", "web") });
        Run();
        if (hasOtherNode)
            _plane.AddNode("c");
        _plane.SetNodeState("b", NodeState.Down);
        Run();
        Assert.That(_plane.Wanted(web).Concat(_plane.Wanted(sidecar)).Select(task => task.NodeId?.Value), Is.EqualTo([expected, expected, expected]));
    }

    [Test]
    public void A_new_job_runs(
        [Values(ModeKind.ReplicatedJob, ModeKind.GlobalJob)] ModeKind mode,
        [Values(LabelNames.DiskFull, LabelNames.MemoryPressure)] string condition)
    {
        Set(condition);
        var job = _plane.AddService("clean", 1, spec => spec with { Mode = spec.Mode with { Kind = mode } });
        Run();
        Assert.That(_plane.State.TasksOf(job).Values.Select(task => task.NodeId?.Value), Is.EqualTo(["a"]));
    }

    [Test]
    public void A_job_prefers_a_node_without_pressure([Values(LabelNames.DiskFull, LabelNames.MemoryPressure)] string condition)
    {
        Set(condition);
        _plane.AddNode("b");
        _plane.AddService("load", 3);
        Run();
        var job = _plane.AddService("clean", 1, spec => spec with { Mode = spec.Mode with { Kind = ModeKind.ReplicatedJob } });
        Run();
        Assert.That(_plane.State.TasksOf(job).Values.Select(task => task.NodeId?.Value), Is.EqualTo(["b"]));
    }

    [Test]
    public void A_global_service_starts_and_is_updated()
    {
        var agent = AddGlobal("agent");
        Set(LabelNames.DiskFull);
        _plane.UpdateService(agent, spec => spec, template: true);
        Run();
        Assert.That(_plane.Running(agent).Single().Revision, Is.EqualTo(2));
        Assert.That(_plane.Running(AddGlobal("new")), Has.Length.EqualTo(1));
    }

    [Test]
    public void A_global_service_returns_after_a_drain([Values(0, 5)] int history)
    {
        _plane.ChangeCluster(cluster => cluster with { Spec = cluster.Spec with { TaskHistoryLimit = history } });
        var old = AddGlobal("old");
        Set(LabelNames.DiskFull);
        foreach (var availability in new[] { Availability.Drain, Availability.Active })
        {
            _plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = availability } });
            Run();
            Assert.That(_plane.Running(old), Has.Length.EqualTo(availability == Availability.Active ? 1 : 0));
        }
    }

    private ServiceId AddGlobal(string name)
    {
        var id = _plane.AddService(name, 0, spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        Run();
        return id;
    }

    private void Set(string condition) => _plane.ChangeNode("a", node => node with
    {
        Description = node.Description with { EngineLabels = node.Description.EngineLabels.Add(condition, "1 MiB left") },
    });

    private void Run()
    {
        for (var round = 0; round < 3; round++)
        {
            _plane.Converge();
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
    }
}
