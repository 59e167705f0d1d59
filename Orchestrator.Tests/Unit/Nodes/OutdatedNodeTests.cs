using Orchestrator.Client.Convergence;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>An outdated node keeps its tasks, and gets no new ones.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OutdatedNodeTests
{
    private readonly VolumeCluster _cluster = new();

    private ControlPlane Plane => _cluster.Plane;

    [Test]
    public void Its_tasks_stay_and_new_ones_go_elsewhere()
    {
        var web = Plane.AddService("web", 3, spec => spec with { Labels = spec.Labels.Add(ServiceOptions.AutoRebalance.Label, "auto") });
        var agent = Plane.AddService("agent", 0, Global);
        _cluster.Run();
        var before = RunningOnA();
        Assert.That(before, Has.Length.EqualTo(2));

        Plane.ChangeNode("a", ControlPlane.Outdated);
        RunForAnHour();
        _cluster.Scale(web, 9);
        var later = Plane.AddService("later", 0, Global);
        _cluster.Run();

        Assert.That(RunningOnA(), Is.EqualTo(before));
        Assert.That((Plane.Running(web).Length, Plane.Running(agent).Length, Plane.Running(later).Length), Is.EqualTo((9, 3, 2)));
    }

    [Test]
    public void An_update_that_can_run_only_there_stops_no_task_until_the_node_is_upgraded(
        [Values("volume", "constraint", "port", "exclusive", "global")] string tie, [Values] UpdateOrder order)
    {
        var id = tie == "volume"
            ? _cluster.CreateOnA("db", VolumeCluster.Named("data"), Ordered)
            : Plane.AddService("db", 1, spec => Ordered(VolumeCluster.Only(tie switch
            {
                "global" => Global(spec),
                "exclusive" => spec with { Labels = spec.Labels.Add(ServiceOptions.Exclusive.Label, "true") },
                "port" => spec with { Endpoint = new() { Ports = [new() { Target = 80, Published = 80, Mode = PublishMode.Host }] } },
                _ => spec,
            }, "a")));
        _cluster.Run();
        var old = Plane.Running(id).Single().Id;
        Plane.ChangeNode("a", ControlPlane.Outdated);

        _cluster.Update(id);
        Assert.That(Plane.Running(id).Select(task => (task.Id, task.Desired)), Is.EqualTo([(old, TaskState.Running)]));

        Plane.ChangeNode("a", ControlPlane.Upgraded);
        _cluster.Run();
        Assert.That(Plane.Running(id).Select(task => (task.Revision, task.NodeId?.Value)), Is.EqualTo([(2UL, "a")]));

        ServiceSpec Ordered(ServiceSpec spec) => spec with { Update = new() { Order = order } };
    }

    [Test]
    public void An_update_that_misses_its_deadline_keeps_the_task([Values] FailureAction action)
    {
        var id = _cluster.CreateOnA("db", VolumeCluster.Named("data"), spec => spec with { Update = new() { FailureAction = action } });
        var old = Plane.Running(id).Single().Id;
        Plane.ChangeNode("a", ControlPlane.Outdated);

        _cluster.Update(id);
        RunForAnHour();

        Assert.That(Plane.Running(id).Select(task => (task.Id, task.Desired)), Is.EqualTo([(old, TaskState.Running)]));
    }

    [Test]
    public void A_task_that_needs_its_volume_names_the_version_and_the_fix()
    {
        var id = _cluster.CreateOnA("db", VolumeCluster.Named("data"));
        Plane.ChangeNode("a", ControlPlane.Outdated);

        _cluster.Update(id);

        Assert.That(_cluster.ReasonOf(id), Does.Contain("runs swarmnet 0.6.0, which is outdated").And.Contain("install this version"));
        Assert.That(_cluster.ReasonOf(id), Does.Not.Contain("volume move").And.Not.Contain("volume reset"));
    }

    [TestCase(true, "node a runs swarmnet 0.6.0"), TestCase(false, "node a accepts no new tasks")]
    public void The_update_of_a_global_service_names_the_node_that_keeps_the_old_task(bool isOutdated, string reason)
    {
        var id = Plane.AddService("agent", 0, Global);
        _cluster.Run();
        if (isOutdated)
            Plane.ChangeNode("a", ControlPlane.Outdated);
        else
            _cluster.Set(Availability.Pause, "a");

        _cluster.Update(id);
        RunForAnHour();

        Assert.That(
            _cluster.State.Service(id)!.UpdateStatus!.Message, Does.StartWith($"update completed, but left the old task on 1 node: {reason}"));
    }

    [TestCase("running", "the update's message", "still stopping"), TestCase("shutdown", "still stopping", "the update's message")]
    public void The_client_tells_a_kept_task_from_one_that_is_stopping(string desired, string shown, string hidden)
    {
        var service = new ServiceSnapshot("agent", ServiceKind.Global, 0)
        {
            UpdateState = "completed", UpdateMessage = "the update's message",
            Nodes = new Dictionary<string, string> { ["a"] = "a", ["b"] = "b" },
            Tasks = [new(0, "b", "running", "running")], Outdated = [new(0, "a", "running", desired)],
        };
        var (progress, waiting) = (ProgressEvaluator.Evaluate(service), new RolloutState(RolloutPhase.Waiting));

        Assert.That(ProgressLines.Render(service, progress, waiting, LineStyle.Plain), Has.Some.Contain(shown));
        Assert.That(ProgressLines.Render(service, progress, waiting, LineStyle.Plain), Has.None.Contain(hidden));
        Assert.That(
            StackLines.Render([new(service, progress, waiting)], LineStyle.Plain).Any(line => line.Contains(service.UpdateMessage, StringComparison.Ordinal)),
            Is.EqualTo(desired == "running"));
    }

    [Test]
    public void A_pending_task_names_the_reason_once_the_node_has_connected()
    {
        Plane.ChangeNode("a", ControlPlane.Outdated);
        _cluster.Set(NodeState.Unknown, "a");
        var id = Plane.AddService("web", 1, spec => VolumeCluster.Only(spec, "a"));
        _cluster.Run();
        Assert.That(_cluster.ReasonOf(id), Does.Contain("1 node not available"));

        _cluster.Set(NodeState.Ready, "a");

        Assert.That(_cluster.ReasonOf(id), Does.Contain("swarmnet is outdated on 1 node").And.Not.Contain("not available"));
    }

    private static ServiceSpec Global(ServiceSpec spec) => spec with { Mode = new() { Kind = ModeKind.Global } };

    private TaskId[] RunningOnA() =>
    [
        .. _cluster.State.TasksOn(new NodeId("a")).Values
            .Where(task => task is { Desired: TaskState.Running, Status.State: TaskState.Running }).Select(task => task.Id),
    ];

    private void RunForAnHour()
    {
        for (var step = 0; step < 12; step++)
        {
            Plane.Advance(TimeSpan.FromMinutes(5));
            _cluster.Run();
        }
    }
}
