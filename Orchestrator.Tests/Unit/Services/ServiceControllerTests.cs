using Orchestrator.Control;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Services;

public sealed class ServiceControllerTests
{
    [Test]
    public void A_service_is_reconciled_when_a_lost_node_is_fenced()
    {
        var plane = new ControlPlane();
        plane.AddNode("one");
        var service = plane.AddService("db", 0);
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId("t"), ServiceId = service, Revision = 1, NodeId = new NodeId("one"),
            Status = new TaskStatus { State = TaskState.Running },
        }));
        plane.SetNodeState("one", NodeState.Down);
        var before = plane.State;
        plane.ChangeNode("one", node => node with { Status = node.Status.AsFenced() });

        var change = new StateChange(plane.State, [new ChangedKey(Table.Nodes, "one")]);

        Assert.That(new ServiceController().KeysOf(change, before), Is.EqualTo(new[] { service.Value }));
    }

    [TestCase(TaskState.Starting, "up", false)]
    [TestCase(TaskState.Running, "up", false)]
    [TestCase(TaskState.Failed, "up", true)]
    [TestCase(TaskState.Assigned, "down", true)]
    public void A_steady_service_is_not_reconciled_for_a_step_of_a_start(TaskState next, string node, bool isReconciled)
    {
        var plane = new ControlPlane();
        plane.AddNode("up");
        plane.AddNode("down");
        plane.SetNodeState("down", NodeState.Down);
        var service = plane.AddService("web", 1);
        plane.Apply(Change.Create(new ServiceTask { Id = new TaskId("t"), ServiceId = service, Revision = 1, Slot = 1 }));
        var (controller, before) = (new ServiceController(), plane.State);
        controller.Decide(new ReconcileContext(before, plane.Now, plane.Ids), service.Value);

        plane.Apply(Change.Update(
            before.Tasks["t"] with { NodeId = new NodeId(node), Status = new TaskStatus { State = next } }));

        var keys = controller.KeysOf(new StateChange(plane.State, [new ChangedKey(Table.Tasks, "t")]), before);
        Assert.That(keys.Contains(service.Value), Is.EqualTo(isReconciled));
    }
}
