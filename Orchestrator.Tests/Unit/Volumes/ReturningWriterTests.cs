using static Orchestrator.Tests.Unit.Volumes.VolumeCluster;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class ReturningWriterTests
{
    [Test]
    public void An_update_keeps_the_old_task_while_a_removed_service_holds_up_its_successor()
    {
        var cluster = new VolumeCluster();
        var plane = cluster.Plane;
        var removed = cluster.CreateOnA("old", Named("data"));
        cluster.Set(NodeState.Down, "a");
        cluster.Remove(removed);
        cluster.Write("data", writes => writes.Reset());
        var db = cluster.Create("db", Named("data"));
        var old = plane.Running(db).Single();

        plane.SetNodeState("a", NodeState.Ready);
        plane.UpdateService(db, spec => spec, template: true);
        plane.Settle();
        cluster.Report(plane.Wanted(db).Single(task => task.Id != old.Id), TaskState.Ready);
        plane.Settle();
        Assert.That(plane.State.Task(old.Id)!.Desired, Is.EqualTo(TaskState.Running));

        cluster.Run();
        Assert.That(plane.Running(db).Single().Revision, Is.EqualTo(2));
    }
}
