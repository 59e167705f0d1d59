using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class AffectedNodesTests
{
    private ControlPlane plane = null!;
    private ServiceTask task = null!;

    [SetUp]
    public void SetUp()
    {
        plane = new ControlPlane();
        plane.AddNode("one");
        plane.AddNode("two");
        var service = plane.AddService("web", 0);
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId("t"), ServiceId = service, Revision = 1, NodeId = new NodeId("one"),
            Status = new TaskStatus { State = TaskState.Assigned },
        }));
        task = plane.State.Task(new TaskId("t"))!;
    }

    [Test]
    public void A_desired_state_change_affects_the_node_of_the_task() =>
        Assert.That(After(Change.Update(task with { Desired = TaskState.Shutdown })), Is.EqualTo(new[] { "one" }));

    [Test]
    public void A_deleted_task_affects_its_node() =>
        Assert.That(After(Change.Delete(task)), Is.EqualTo(new[] { "one" }));

    [Test]
    public void A_reported_status_affects_no_node() => Assert.That(
        After(Change.Update(task with { Status = new TaskStatus { State = TaskState.Running } })), Is.Empty);

    [Test]
    public void A_node_update_affects_that_node() => Assert.That(
        After(Change.Update(plane.State.Node(new NodeId("two"))! with { Spec = new NodeSpec { Name = "x" } })),
        Is.EqualTo(new[] { "two" }));

    [Test]
    public void Manager_addresses_and_cluster_settings_affect_all_nodes()
    {
        var node = plane.State.Node(new NodeId("two"))!;
        Assert.That(After(Change.Update(node with { ManagerAddress = "10.0.0.1:2377" })), Is.Null);
        Assert.That(After(Change.Create(new Cluster { Id = new ClusterId("c") })), Is.Null);
    }

    [Test]
    public void A_new_node_affects_all_nodes_when_it_lengthens_the_heartbeat_period()
    {
        var cluster = new Cluster { Id = new ClusterId("c"), Spec = new ClusterSpec { HeartbeatPeriod = TimeSpan.FromSeconds(1) } };
        plane.Apply(Change.Create(cluster));
        for (var count = plane.State.Nodes.Count; count < 499; count++)
            plane.AddNode($"node{count}");
        Assert.That(After(Change.Create(new Node { Id = new NodeId("last") })), Is.EqualTo(new[] { "last" }));
        Assert.That(After(Change.Create(new Node { Id = new NodeId("more") })), Is.Null);
    }

    [Test]
    public void A_change_without_a_key_list_affects_all_nodes() =>
        Assert.That(AffectedNodes.Of(plane.State, new StateChange(plane.State, null)), Is.Null);

    private string[]? After(Change change)
    {
        var before = plane.State;
        plane.Apply(change);
        var changed = new StateChange(plane.State, [new ChangedKey(change.Table, change.Key)]);
        return AffectedNodes.Of(before, changed)?.Select(node => node.Value).ToArray();
    }
}
