using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Tasks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>A stop-first update whose two tasks are on one node needs no manager after the stop.</summary>
internal sealed class LocalHandoverTests
{
    [Test]
    public void The_successor_is_released_together_with_the_stop_of_its_predecessor()
    {
        var (cluster, next) = Stopping();
        Assert.That((next.Desired, next.StartsAfter), Is.EqualTo((TaskState.Ready, next.Restart!.Replaces)));
        cluster.Run();
        Assert.That(cluster.State.Task(next.Id)!.Desired, Is.EqualTo(TaskState.Running));
    }

    [Test]
    public void An_exclusive_task_and_an_outdated_node_wait_for_the_managers()
    {
        var exclusive = Stopping(spec => spec with { Labels = spec.Labels.Add(ServiceOptions.Exclusive.Label, "true") });
        Assert.That(exclusive.Next.StartsAfter, Is.Null);
        Assert.That(Stopping(isOutdated: true).Next.StartsAfter, Is.Null);
    }

    [Test]
    public void The_task_of_a_further_update_waits_for_both_earlier_ones()
    {
        var (cluster, next) = Stopping();
        var third = Prepare(cluster, next.ServiceId);
        Assert.That(third.MayStart, Is.False);
        cluster.Report(cluster.State.Task(next.Restart!.Replaces)!, TaskState.Shutdown);
        cluster.Plane.Settle();
        Assert.That(cluster.State.Task(third.Id), Has.Property("Desired").EqualTo(TaskState.Ready).And.Property("StartsAfter").EqualTo(next.Id));
    }

    [Test]
    public async Task The_node_starts_the_successor_after_the_stop([Values] bool hasStopped)
    {
        await using var rig = await new WorkerRig().StartAsync();
        var (old, next) = (Assignments.Of(1, TaskState.Shutdown), Assignments.Of(2, TaskState.Ready));
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(1), next));
        await Task.WhenAll(rig.UntilAsync(1, TaskState.Running), rig.UntilAsync(2, TaskState.Ready));
        if (hasStopped)
        {
            rig.Worker.Apply(Assignments.Change(1, old));
            await rig.UntilAsync(1, TaskState.Shutdown);
        }
        rig.Worker.Apply(Assignments.Change(2, next with { StartsAfter = old.TaskId }));
        var saved = rig.Records.Single(task => task.TaskId == next.TaskId);
        Assert.That(saved.Assignment.Desired, Is.EqualTo(hasStopped ? TaskState.Running : TaskState.Ready));
        if (!hasStopped)
            Assert.That(saved.AfterRestart().Assignment.StartsAfter, Is.Null, "the task may have been replaced since it was saved");
        rig.Worker.Apply(Assignments.Change(3, old));
        await rig.UntilAsync(2, TaskState.Running);
    }

    [Test]
    public void Without_managers_the_successor_gets_traffic_unless_another_task_serves([Values] bool hasPeer)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("one", 1);
        var db = plane.AddNetworkedService("db", publishes: true);
        var next = plane.AddNetworkedTask(db, "t1", "one", TaskState.Ready);
        plane.Apply(Change.Update(next with { Desired = TaskState.Ready, StartsAfter = new("t0"), Restart = new() { Replaces = new("t0") } }));
        if (hasPeer)
            plane.AddNetworkedTask(db, "t2", "one");
        var view = NetworkView.Empty.With(new() { Complete = true, Tasks = [.. ServiceRoutes.Of(plane.State, db, null)!.Tasks.Values] })!;
        Assert.That(view.Tasks["t1"].IsReady, Is.False);
        Assert.That((view.WithReplacementsReady() ?? view).Tasks["t1"].IsReady, Is.EqualTo(!hasPeer));
    }

    private static (VolumeCluster Cluster, ServiceTask Next) Stopping(
        Func<ServiceSpec, ServiceSpec>? change = null, bool isOutdated = false)
    {
        var cluster = new VolumeCluster();
        var abilities = Enum.GetValues<AgentCapabilities>().Aggregate((all, one) => all | one);
        foreach (var name in cluster.State.Nodes.Keys)
            cluster.Plane.ChangeNode(name, node => node with { Description = node.Description with { Capabilities = abilities } });
        var next = Prepare(cluster, cluster.Create("db", VolumeCluster.Named("data"), change: change), isOutdated);
        Assert.That(cluster.State.Task(next.Restart!.Replaces)!.Desired, Is.EqualTo(TaskState.Shutdown));
        return (cluster, next);
    }

    private static ServiceTask Prepare(VolumeCluster cluster, ServiceId db, bool isOutdated = false)
    {
        cluster.Plane.UpdateService(db, same => same, template: true);
        cluster.Plane.Settle();
        if (isOutdated) // a leader of the previous release has placed the task
            cluster.Plane.ChangeNode(cluster.Plane.Running(db).Single().NodeId!.Value.Value, ControlPlane.Outdated);
        cluster.Report(cluster.Plane.Wanted(db).MaxBy(task => task.Revision)!, TaskState.Ready);
        cluster.Plane.Settle();
        return cluster.Plane.Wanted(db).Single();
    }
}
