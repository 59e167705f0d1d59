using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The changes that must trigger a controller while a drain keeps a task for its volume.</summary>
internal sealed class DrainTriggerTests
{
    [Test]
    public void The_end_of_the_task_triggers_the_global_services()
    {
        var (cluster, db) = Draining();
        var agent = cluster.Plane.AddService("agent", 0, spec => spec with { Mode = new() { Kind = ModeKind.Global } });
        var (before, task) = (cluster.State, cluster.Plane.Running(db).Single());
        var controller = new ServiceController();
        _ = controller.KeysOf(new StateChange(before, null), before);

        cluster.Plane.Report(task, TaskState.Shutdown);

        var change = new StateChange(cluster.State, [new(Table.Tasks, task.Key)]);
        Assert.That(controller.KeysOf(change, before), Does.Contain(agent.Value));
    }

    [Test]
    public void Allowing_volume_failover_triggers_the_node()
    {
        var (cluster, db) = Draining();
        var before = cluster.State;

        cluster.Plane.UpdateService(db, VolumeCluster.OptedOut);

        var change = new StateChange(cluster.State, [new(Table.Services, db.Value)]);
        Assert.That(new NodeController().KeysOf(change, before), Does.Contain("a"));
    }

    private static (VolumeCluster Cluster, ServiceId Service) Draining()
    {
        var moves = new MovingCluster();
        var db = moves.Cluster.CreateOnA("db", VolumeCluster.Named("data"));
        moves.Drain("a");
        return (moves.Cluster, db);
    }
}
