using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Handovers that the lifecycle stories cannot express.</summary>
public sealed class HandoverTests
{
    private ControlPlane plane = null!;

    [SetUp]
    public void SetUp()
    {
        plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("a", 1);
    }

    [Test]
    public void A_rebalanced_writer_stops_before_its_successor_starts()
    {
        var id = Converged("db", 1, ("bind", "/srv"));
        plane.AddNetworkedNode("b", 2);
        plane.Apply(Change.Update(StopPermit.RequestMove(plane.Running(id).Single(), isDrain: false, "rebalanced", plane.Now)));
        plane.Settle();
        plane.RunAgents();
        plane.Settle();
        Assert.That(plane.Wanted(id).Single().Desired, Is.EqualTo(TaskState.Ready));
        plane.Converge();
        Assert.That(plane.Running(id).Single().NodeId, Is.EqualTo(new NodeId("b")));
    }

    [Test]
    public void A_move_ends_before_an_update_replaces_its_new_task()
    {
        var id = Converged("web", 1, ("order", "start-first"));
        var old = plane.Running(id).Single();
        plane.Apply(Change.Update(StopPermit.RequestMove(old, isDrain: false, "rebalanced", plane.Now)));
        plane.Settle();
        plane.Report(plane.Wanted(id).Single(task => task.Id != old.Id), TaskState.Running);
        plane.UpdateService(id, spec => spec with { Template = spec.Template with { ForceUpdate = 1 } }, template: true);
        plane.Settle();
        Assert.That(plane.Wanted(id).ToArray(), Has.Length.AtMost(2));
        Assert.That(plane.State.Task(old.Id)!.IsDesiredToRun(), Is.False);
    }

    [Test]
    public void A_writer_names_the_task_of_a_removed_service_that_it_waits_for()
    {
        var old = plane.Running(Converged("old", 1, ("bind", "/srv"))).Single();
        plane.Apply(Change.Delete(plane.State.Service(old.ServiceId)!));
        var id = plane.AddService("db", 1, spec => LifecycleSettings.Apply(spec, ("bind", "/srv")));
        plane.Settle();
        plane.Report(plane.Wanted(id).Single(), TaskState.Ready);
        plane.Settle();
        Assert.That(new TaskMapper(plane.State).Problem(plane.Wanted(id).Single()), Does.StartWith($"waiting for task old.1.{old.Id}"));
    }

    [Test]
    public void A_start_first_update_reuses_the_addresses_of_a_full_network()
    {
        plane.AddNetwork("small", spec => spec with { Pools = [new AddressPool { Subnet = "10.7.0.0/29" }] });
        var id = Converged("web", 4, ("network", "small"), ("update.order", "start-first"), ("update.monitor", "0"));
        plane.UpdateService(id, spec => spec, template: true);
        plane.Settle();
        Assert.That(plane.State.UnscheduledTasks.Single().Status.Error, Does.Contain("addresses"));
        plane.Converge();
        Assert.That(plane.Running(id).Count(task => task.Revision == 2), Is.EqualTo(4));
    }

    [Test]
    public void A_task_on_a_lost_node_does_not_attract_its_own_replacement()
    {
        var id = Converged("web", 2, ("affinity", "service==web"));
        plane.AddNetworkedNode("b", 2);
        plane.SetNodeState("a", NodeState.Down);
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.NodeId?.Value), Is.EqualTo(new[] { "b", "b" }));
    }

    [Test]
    public void A_drain_stops_tasks_with_local_volumes_without_waiting_for_its_deadline()
    {
        var id = Converged("db", 2, ("volume", "local"));
        plane.AddNetworkedNode("b", 2);
        plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        plane.Converge();
        Assert.That(plane.State.AllocatedOn(new NodeId("a")).Tasks, Is.Zero);
        Assert.That(plane.Wanted(id).Select(task => task.Status.State), Is.EqualTo(new[] { TaskState.Pending, TaskState.Pending }));
    }

    [Test]
    public void A_task_with_a_local_volume_survives_an_outage_and_is_updated_on_its_full_node()
    {
        var id = Converged("db", 1, ("volume", "local"), ("memory", "3000"));
        var task = plane.Running(id).Single();
        plane.AddNetworkedNode("b", 2);
        plane.SetNodeState("a", NodeState.Down);
        plane.Converge();
        plane.SetNodeState("a", NodeState.Ready);
        plane.Converge();
        Assert.That(plane.Wanted(id).Single().Id, Is.EqualTo(task.Id));

        Converged("rival", 1, ("only", "node.id==a"), ("memory", "3000"));
        plane.Advance(TimeSpan.FromMinutes(1));
        plane.UpdateService(id, spec => spec, template: true);
        plane.Converge();
        Assert.That(plane.Running(id).Select(next => (next.NodeId, next.Revision)), Is.EqualTo(new[] { (task.NodeId, 2UL) }));
    }

    private ServiceId Converged(string name, int replicas, params (string Key, string Value)[] settings)
    {
        var id = plane.AddService(name, replicas, spec => settings.Aggregate(spec, LifecycleSettings.Apply));
        plane.Converge();
        return id;
    }
}
