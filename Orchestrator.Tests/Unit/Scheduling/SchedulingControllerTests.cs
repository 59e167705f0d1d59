using Orchestrator.Control;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Scheduling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SchedulingControllerTests
{
    private readonly ControlPlane plane = new();
    private readonly ServiceId service;

    /// <summary>One node with room for two of three tasks.</summary>
    public SchedulingControllerTests()
    {
        plane.AddNode("a");
        service = plane.AddService("web", 3, spec => spec with
        {
            Template = spec.Template with
            {
                Resources = new ResourceRequirements
                {
                    Reservations = new NodeResources { MemoryBytes = 2048 * ControlPlane.MiB },
                },
            },
        });
        plane.Converge();
        Assert.That(plane.State.UnscheduledTasks.Count(), Is.EqualTo(1));
    }

    [Test]
    public void An_irrelevant_change_does_not_trigger_scheduling() => Assert.That(
        Triggers(() =>
        {
            var running = plane.Running(service)[0];
            plane.Apply(Change.Update(running with { Status = running.Status with { Message = "still running" } }));
            plane.UpdateService(service, spec => spec, template: false);
        }),
        Is.False);

    [Test]
    public void Freed_resources_trigger_scheduling() =>
        Assert.That(Triggers(() => plane.Report(plane.Running(service)[0], TaskState.Failed)), Is.True);

    [Test]
    public void A_new_node_triggers_scheduling() => Assert.That(Triggers(() => plane.AddNode("b")), Is.True);

    [Test]
    public void A_new_task_triggers_scheduling() => Assert.That(
        Triggers(() =>
        {
            var waiting = plane.State.UnscheduledTasks.First();
            plane.Apply(Change.Create(waiting with { Id = new TaskId("new"), Meta = new ObjectMeta() }));
        }),
        Is.True);

    /// <summary>The older follower is scheduled first, and is retried once its affinity target exists.</summary>
    [Test]
    public void Placing_or_labelling_an_affinity_target_triggers_scheduling()
    {
        plane.AddNode("b");
        var follower = plane.AddService("follower", 1, spec => spec with
        {
            Labels = StringMap.Empty.Add("swarmnet.affinities", """["service==leader","com.example.tier==front"]"""),
        });
        plane.Converge();
        plane.Advance(TimeSpan.FromSeconds(1));
        var id = plane.AddService("leader", 1);
        plane.Apply([.. ServiceReconciler.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), id).Changes]);
        Assert.That(Triggers(Schedule), Is.True);
        Assert.That(plane.Wanted(follower).Single().NodeId, Is.Null, "it is not labelled yet");
        Assert.That(Triggers(() => plane.UpdateService(
            id, spec => spec with { Labels = StringMap.Empty.Add("com.example.tier", "front") }, template: false)), Is.True);
        Schedule();
        Assert.That(plane.Wanted(follower).Single().NodeId, Is.EqualTo(plane.Wanted(id).Single().NodeId));
    }

    [Test]
    public void Resources_of_a_rejected_assignment_go_to_a_pending_task()
    {
        plane.AddNode("b", node => node with { Spec = node.Spec with { Labels = StringMap.Empty.Add("b", "1") } });
        ServiceId[] ids = [.. new[] { "first", "second" }.Select(name =>
        {
            plane.Advance(TimeSpan.FromSeconds(1));
            return plane.AddService(name, 1, spec => spec with
            {
                Template = spec.Template with
                {
                    Placement = new Placement { Constraints = ["node.labels.b==1"] },
                    Resources = new ResourceRequirements { Reservations = new NodeResources { NanoCpus = 4 * ControlPlane.Core } },
                },
            });
        })];
        foreach (var id in ids)
            plane.Apply([.. ServiceReconciler.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), id).Changes]);
        var controller = new SchedulingController();
        var decision = controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending");
        plane.Apply(Change.Delete(plane.State.TasksOf(ids[0]).Values.Single()), Change.Delete(plane.State.Service(ids[0])!));
        foreach (var part in decision.Parts)
            plane.Propose(part);
        foreach (var part in controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending").Parts)
            Assert.That(plane.Propose(part).Rejection, Is.Null);
        Assert.That(plane.Wanted(ids[1]).Single().NodeId, Is.Not.Null);
    }

    [Test]
    public void A_second_run_without_changes_proposes_nothing()
    {
        var controller = new SchedulingController();
        foreach (var part in controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending").Parts)
            Assert.That(plane.Propose(part).Rejection, Is.Null);
        Assert.That(plane.State.HasUnscheduledTasks);
        Assert.That(controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending").Parts, Is.Empty);
    }

    [Test]
    public void A_node_that_flaps_around_a_decision_triggers_scheduling()
    {
        plane.AddNode("b");
        var seen = plane.State;
        plane.SetNodeState("b", NodeState.Down);
        plane.SetNodeState("a", NodeState.Down);
        var controller = new SchedulingController();
        controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending");
        plane.SetNodeState("b", NodeState.Ready);
        var watch = plane.Store.WatchAsync(seen.Index, CancellationToken.None).GetAsyncEnumerator();
        Assert.That(watch.MoveNextAsync().AsTask().IsCompletedSuccessfully);
        Assert.That(controller.KeysOf(watch.Current, seen), Is.Not.Empty);
    }

    private void Schedule()
    {
        var context = new ReconcileContext(plane.State, plane.Now, plane.Ids);
        foreach (var part in new SchedulingController().Decide(context, "pending").Parts)
            Assert.That(plane.Propose(part).Rejection, Is.Null);
    }

    private bool Triggers(Action change)
    {
        var controller = new SchedulingController();
        controller.Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending"); // Records the blockers.
        var before = plane.State;
        change();
        var watch = plane.Store.WatchAsync(before.Index, CancellationToken.None).GetAsyncEnumerator();
        Assert.That(watch.MoveNextAsync().AsTask().IsCompletedSuccessfully);
        return controller.KeysOf(watch.Current, before).Any();
    }
}
