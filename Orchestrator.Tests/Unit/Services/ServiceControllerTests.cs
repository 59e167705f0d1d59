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
}
