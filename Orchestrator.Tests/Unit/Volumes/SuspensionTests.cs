using Orchestrator.Control;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class SuspensionTests
{
    [Test]
    public void The_lease_is_renewed_up_to_the_maximum_downtime()
    {
        var cluster = Held();
        var (view, limits) = (AssignmentView.Empty, new List<double>());
        for (var round = 0; round < 4; round++)
        {
            Reconcile(cluster);
            var delta = AssignmentDiff.Between(view, cluster.State, CopyOf(cluster).NodeId, _ => false);
            limits.AddRange(delta.Put.Select(task => task.Suspension!.Limit.TotalSeconds));
            view = delta.Next;
            cluster.Plane.Advance(TimeSpan.FromSeconds(10));
        }
        Assert.That(limits, Is.EqualTo([30, 40, 45]));
    }

    [Test]
    public void A_task_that_was_suspended_before_its_node_became_outdated_resumes()
    {
        var cluster = Held();
        Report(cluster, SuspensionPhase.Stopped);
        cluster.SetVersion(CopyOf(cluster).NodeId.Value, "0.5.0");
        cluster.Plane.Apply(Change.Update(CopyOf(cluster) with { Lock = null }));
        Reconcile(cluster);
        Assert.That(TaskOf(cluster), Has.Property("Suspension").Null.And.Property("Eviction").Null);
    }

    [Test]
    public void A_released_task_counts_as_suspended_until_its_node_has_responded()
    {
        var cluster = Held();
        cluster.Plane.Apply(Change.Update(CopyOf(cluster) with { Lock = null }));
        Reconcile(cluster);
        Assert.That(TaskOf(cluster).Suspension, Is.Not.Null);
        Report(cluster, SuspensionPhase.Stopping);
        Reconcile(cluster);
        Assert.That(TaskOf(cluster), Has.Property("Suspension").Null.And.Property("Eviction").Null);
    }

    [Test]
    public void A_task_is_not_resumed_on_a_copy_that_was_replaced()
    {
        var cluster = Held();
        Report(cluster, SuspensionPhase.Stopped);
        cluster.Plane.Apply(Change.Update(CopyOf(cluster) with { Lock = null, IsStale = true }));
        Reconcile(cluster);
        Assert.That(TaskOf(cluster), Has.Property("Suspension").Not.Null.And.Property("Eviction").Not.Null);
    }

    [TestCase(SuspensionPhase.Stopped, false)]
    [TestCase(SuspensionPhase.Resumed, true)]
    public void The_last_status_of_a_task_tells_whether_the_hold_was_broken(SuspensionPhase phase, bool isBroken)
    {
        var cluster = Held();
        Report(cluster, phase, TaskState.Shutdown);
        Assert.That(CopyOf(cluster).Lock!.IsBroken, Is.EqualTo(isBroken));
    }

    [TestCase(false, false, false)]
    [TestCase(true, false, true)]
    [TestCase(true, true, false)]
    public void A_stopped_task_keeps_its_route_unless_another_one_serves(bool hasStopped, bool hasPeer, bool isRouted)
    {
        var plane = NetworkedPlane.Create();
        plane.AddNetworkedNode("one", 1);
        var db = plane.AddNetworkedService("db", publishes: true);
        plane.AddNetworkedTask(db, "t1", "one");
        var task = plane.State.Tasks.Values.Single();
        if (hasPeer)
            plane.AddNetworkedTask(db, "t2", "one");
        var stopped = task.Status with { Error = "stopped", Suspension = new() { Phase = SuspensionPhase.Stopped } };
        plane.Apply(Change.Update(task with
        {
            Suspension = new() { Reason = "backup" }, Status = hasStopped ? stopped : task.Status,
        }));
        Assert.That(ServiceRoutes.Of(plane.State, db, null)!.Tasks[task.Key].IsReady, Is.EqualTo(isRouted));
    }

    private static ServiceTask TaskOf(VolumeCluster cluster) => cluster.State.Tasks.Values.Single();

    private static Volume CopyOf(VolumeCluster cluster) => cluster.State.Volumes.Values.Single();

    private static VolumeCluster Held()
    {
        var cluster = new VolumeCluster();
        cluster.Create("db", VolumeCluster.Named("data"));
        var copy = CopyOf(cluster);
        var hold = new VolumeLock
        {
            Table = Table.BackupRuns, Operation = "run", Reason = "being backed up", StopsTasks = true,
            MaxDowntime = TimeSpan.FromSeconds(45),
        };
        var stops = Suspensions.StopMountingTasks(cluster.State, [copy], hold, StopPermit.Unconditional(StopCause.VolumeCutover, cluster.Plane.Now), cluster.Plane.Now);
        cluster.Plane.Apply([Change.Update(copy with { Lock = hold }), .. stops]);
        return cluster;
    }

    private static void Report(VolumeCluster cluster, SuspensionPhase phase, TaskState state = TaskState.Running)
    {
        var task = TaskOf(cluster);
        var status = task.Status with { State = state, Suspension = new() { Number = 1, Phase = phase } };
        var report = new ReportedStatus(task.NodeId!.Value, new() { TaskId = task.Id, Status = status });
        cluster.Plane.Apply([.. StatusDecision.Decide(cluster.State, [report], cluster.Plane.Now)]);
    }

    private static void Reconcile(VolumeCluster cluster)
    {
        var context = new ReconcileContext(cluster.State, cluster.Plane.Now, cluster.Plane.Ids);
        foreach (var part in new SuspensionController().Decide(context, CopyOf(cluster).NodeId.Value).Parts)
            cluster.Plane.Apply([.. part.Changes]);
    }
}
