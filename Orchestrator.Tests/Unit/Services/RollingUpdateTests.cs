using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Update policies, in a cluster whose log format supports them.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class RollingUpdateTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ControlPlane plane = new();

    public RollingUpdateTests()
    {
        foreach (var name in new[] { "a", "b", "c" })
            plane.AddNode(name);
    }

    private UpdateStatus Status(ServiceId id) => plane.State.Service(id)!.UpdateStatus!;

    [Test]
    public void An_unavailable_image_stops_no_task()
    {
        var id = Converged(3, new UpdatePolicy());
        Update(id, "broken:1");
        plane.Settle();
        plane.Report(NewTasks(id).Single(), TaskState.Rejected, "No such image: broken:1");
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 1, 1, 1 }));
        Assert.That((Status(id).State, Status(id).Message), Is.EqualTo((UpdateState.Paused,
            $"update paused due to failure or early termination of task {Culprit(id)}: No such image: broken:1")));
    }

    [Test]
    public void A_node_that_is_lost_before_its_turn_does_not_stall_the_update([Values] UpdateOrder order)
    {
        var id = Converged(3, new UpdatePolicy { Order = order });
        Update(id, "app:2");
        plane.Settle();
        var waiting = plane.Running(id).First(task => task.Slot != NewTasks(id).Single().Slot);

        plane.SetNodeState(waiting.NodeId!.Value.Value, NodeState.Down);
        AfterDelays(id);

        Assert.That(NewTasks(id).Select(task => task.Status.State), Is.EqualTo(Enumerable.Repeat(TaskState.Running, 3)));
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Completed));
    }

    [TestCase(UpdateOrder.StopFirst, 2)]
    [TestCase(UpdateOrder.StartFirst, 3)]
    public void The_update_order_decides_whether_old_and_new_tasks_overlap(UpdateOrder order, int fewest)
    {
        var id = Converged(3, new UpdatePolicy { Order = order });
        Update(id, "app:2");
        var seen = 3;
        for (var step = 0; step < 60 && plane.Running(id).Any(task => task.Revision == 1); step++)
        {
            plane.Settle();
            seen = Math.Min(seen, plane.Running(id).Length);
            var slots = plane.State.TasksOf(id).Values.Where(Runs).GroupBy(task => task.Slot).Select(slot => slot.Count());
            Assert.That(slots, Is.All.AtMost(order == UpdateOrder.StartFirst ? 2 : 1));
            plane.RunAgents();
            plane.Advance(Second);
        }
        plane.Converge();
        Assert.That(seen, Is.EqualTo(fewest));
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 2, 2, 2 }));
    }

    [Test]
    public void Tasks_that_are_not_ready_are_not_all_stopped_at_once()
    {
        var id = Converged(3, new UpdatePolicy());
        foreach (var task in plane.Running(id))
            SetError(task, "not ready");
        Update(id, "app:2");
        plane.Settle();
        Assert.That(plane.Wanted(id).Count(task => task.Revision == 1), Is.EqualTo(3), "the new one is not prepared");
        Assert.That(NewTasks(id), Has.Length.EqualTo(1));
    }

    [Test]
    public void An_update_waits_for_a_new_task_that_is_not_ready_any_more()
    {
        var id = Converged(3, new UpdatePolicy { Delay = 10 * Second });
        Update(id, "app:2");
        for (var step = 0; step < 60 && !NewTasks(id).Any(Runs); step++)
        {
            plane.Settle();
            plane.RunAgents();
        }
        SetError(NewTasks(id).Single(), "not ready");
        plane.Advance(60 * Second);
        plane.Converge();
        Assert.That(NewTasks(id), Has.Length.EqualTo(1));
        SetError(NewTasks(id).Single(), "");
        plane.Advance(60 * Second);
        plane.Converge();
        Assert.That(NewTasks(id), Has.Length.EqualTo(2));
    }

    private void SetError(ServiceTask task, string error) =>
        plane.Apply(Control.Store.Change.Update(task with { Status = task.Status with { Error = error }, Meta = task.Meta.Touched(plane.Now) }));

    [Test]
    public void The_old_task_is_stopped_when_both_do_not_fit()
    {
        var id = Converged(3, new UpdatePolicy(), spec => spec with
        {
            Template = spec.Template with
            {
                Resources = new ResourceRequirements { Reservations = new NodeResources { NanoCpus = 3 * ControlPlane.Core } },
            },
        });
        Update(id, "app:2");
        AfterDelays(id);
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 2, 2, 2 }));
    }

    [Test]
    public void The_next_slot_waits_for_the_delay()
    {
        var id = Converged(2, new UpdatePolicy { Delay = 30 * Second });
        Update(id, "app:2");
        plane.Converge();
        Assert.That(plane.Running(id).Count(task => task.Revision == 2), Is.EqualTo(1));
        Assert.That(plane.Settle(), Is.EqualTo(plane.Now + (30 * Second)));
        plane.Advance(30 * Second);
        plane.Converge();
        Assert.That(plane.Running(id).Count(task => task.Revision == 2), Is.EqualTo(2));
    }

    [Test]
    public void New_tasks_are_watched_before_an_update_is_complete()
    {
        var id = Converged(1, new UpdatePolicy { Monitor = 20 * Second });
        Update(id, "app:2");
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Updating));
        plane.Advance(19 * Second);
        plane.Report(plane.Running(id).Single(), TaskState.Failed, "task: non-zero exit (1)");
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Paused));
    }

    [Test]
    public void A_failure_after_the_monitor_period_does_not_fail_the_update()
    {
        var id = Converged(1, new UpdatePolicy());
        Update(id, "app:2");
        plane.Converge();
        plane.Advance(Defaults.UpdateMonitor);
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Completed));
        plane.Report(plane.Running(id).Single(), TaskState.Failed);
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Completed));
    }

    [Test]
    public void A_paused_update_uses_the_old_revision_for_restarts_and_new_slots()
    {
        var id = Failed(new UpdatePolicy { FailureAction = FailureAction.Pause });
        plane.Report(plane.Running(id)[0], TaskState.Failed);
        Scale(id, 5);
        AfterDelays(id);
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 1, 1, 1, 1, 1 }));
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Paused));
    }

    [TestCase(true, TaskState.Complete, UpdateState.Completed)]
    [TestCase(true, TaskState.Failed, UpdateState.Paused)]
    [TestCase(false, TaskState.Complete, UpdateState.Paused)]
    public void An_early_exit_with_0_is_no_failure_if_the_old_version_works_in_short_batches_too(
        bool hasBatches, TaskState end, UpdateState expected)
    {
        var id = Converged(2, new UpdatePolicy(), spec => spec with { Template = spec.Template with { Restart = new() { Delay = Second } } });
        for (var round = 0; round < (hasBatches ? 3 : 0); round++)
            RunBatches(TaskState.Complete);
        Update(id, "app:2");
        for (var round = 0; round < 20 && Status(id).IsInProgress; round++)
            RunBatches(end);
        Assert.That(Status(id).State, Is.EqualTo(expected));

        void RunBatches(TaskState ofNewVersion)
        {
            plane.Converge();
            plane.Advance(2 * Second);
            foreach (var task in plane.Running(id).Where(task => task.Revision > 1 || hasBatches))
                plane.Report(task, task.Revision > 1 ? ofNewVersion : TaskState.Complete);
            plane.Settle();
            plane.Advance(Second);
        }
    }

    [Test]
    public void A_failed_update_rolls_back_and_keeps_other_changes()
    {
        var id = Failed(new UpdatePolicy { FailureAction = FailureAction.Rollback, Parallelism = 2 });
        AfterDelays(id);
        Assert.That(Status(id).Message, Is.EqualTo("rollback completed: update rolled back due to failure or early termination "
            + $"of task {Culprit(id)}: No such image: app:2"));
        var service = plane.State.Service(id)!;
        Assert.That((service.Spec.Template.Container.Image, service.Spec.Mode.Replicas, service.TemplateRevision),
            Is.EqualTo(("app:1", 3UL, 1UL)));
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 1, 1, 1 }));
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.RollbackCompleted));
    }

    [Test]
    public void A_rollback_that_fails_too_is_paused()
    {
        var id = Converged(2, new UpdatePolicy { FailureAction = FailureAction.Rollback, Parallelism = 0 });
        Update(id, "app:2");
        plane.Converge();
        foreach (var task in plane.Running(id))
            plane.Report(task, TaskState.Failed);
        plane.Settle();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.RollbackStarted));
        plane.Report(plane.Wanted(id).First(task => task.Revision == 1), TaskState.Rejected, "No such image: app:1");
        plane.Settle();
        Assert.That((Status(id).State, Status(id).Message), Is.EqualTo((UpdateState.RollbackPaused,
            $"rollback paused due to failure or early termination of task {Culprit(id)}: No such image: app:1")));
    }

    [TestCase(0.5, UpdateState.Updating)]
    [TestCase(0.4, UpdateState.Paused)]
    public void Failures_are_tolerated_up_to_the_max_failure_ratio(double ratio, UpdateState expected)
    {
        var id = Converged(4, new UpdatePolicy { Parallelism = 2, MaxFailureRatio = ratio });
        Update(id, "app:2");
        plane.Settle();
        foreach (var task in NewTasks(id))
            plane.Report(task, TaskState.Rejected, "No such image: app:2");
        plane.Settle();
        Assert.That(Status(id).State, Is.EqualTo(expected));
    }

    [Test]
    public void An_update_with_failure_action_continue_reaches_every_slot()
    {
        var id = Converged(3, new UpdatePolicy { FailureAction = FailureAction.Continue });
        Update(id, "app:2");
        for (var slot = 1; slot <= 3; slot++)
        {
            plane.Settle();
            plane.Report(NewTasks(id).Single(task => !task.Status.State.IsTerminal()), TaskState.Rejected, "No such image");
        }
        plane.Settle();
        Assert.That(NewTasks(id).Select(task => task.Slot).Distinct(), Is.EquivalentTo(new[] { 1, 2, 3 }));
        Assert.That(plane.Running(id), Has.Length.EqualTo(3), "and the old ones run until it works");
    }

    [Test]
    public void A_task_that_finds_no_node_fails_the_update_in_time()
    {
        var id = Converged(1, new UpdatePolicy { Order = UpdateOrder.StartFirst });
        Change(id, spec => spec with
        {
            Labels = spec.Labels.SetItem(ServiceOptions.UpdateDeadline.Label, "2m"),
            Template = spec.Template with { Placement = new Placement { Constraints = ["node.labels.gpu==yes"] } },
        });
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Updating));
        plane.Advance(TimeSpan.FromMinutes(2));
        plane.Converge();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Paused));
        Assert.That(Status(id).Message, Does.Contain("no suitable node"));
        Assert.That(plane.Running(id).Single().Revision, Is.EqualTo(1));
    }

    [Test]
    public void The_failure_count_survives_a_leader_change()
    {
        var id = Converged(4, new UpdatePolicy { MaxFailureRatio = 0.25 });
        Update(id, "app:2");
        plane.Settle();
        plane.Report(NewTasks(id).Single(), TaskState.Rejected, "No such image");
        AfterDelays(id);
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Updating).Or.EqualTo(UpdateState.Completed));
        Update(id, "app:3");
        plane.Settle();
        plane.Report(NewTasks(id).Single(), TaskState.Rejected, "No such image");
        plane.Settle();
        plane.ChangeLeader();
        plane.Settle();
        plane.Report(NewTasks(id).First(task => !task.Status.State.IsTerminal()), TaskState.Rejected, "No such image");
        plane.Settle();
        Assert.That(Status(id).State, Is.EqualTo(UpdateState.Paused), "two of four");
    }

    [Test]
    public void An_update_that_overtakes_another_brings_no_third_task_into_a_slot()
    {
        var id = Converged(1, new UpdatePolicy { Order = UpdateOrder.StartFirst });
        Update(id, "app:2");
        plane.Settle();
        plane.Report(NewTasks(id).Single(), TaskState.Running);
        Update(id, "app:3");
        plane.Settle();
        Assert.That(plane.Wanted(id).Select(task => task.Revision), Is.EquivalentTo(new ulong[] { 2, 3 }));
        AfterDelays(id);
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 3 }));
    }

    [Test]
    public void A_reused_slot_waits_for_its_old_task_to_stop()
    {
        var id = Converged(1, new UpdatePolicy());
        Scale(id, 0);
        plane.Settle();
        Scale(id, 1);
        plane.Settle();
        Assert.That(plane.Wanted(id).Single().Desired, Is.EqualTo(TaskState.Ready));
        plane.Converge();
        Assert.That(plane.Running(id), Has.Length.EqualTo(1));
    }

    private static bool Runs(ServiceTask task) => task.Status.State == TaskState.Running;

    private ServiceId Converged(int replicas, UpdatePolicy policy, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var id = plane.AddService("web", replicas, spec => (change?.Invoke(spec) ?? spec) with { Update = policy });
        plane.Converge();
        plane.Advance(TimeSpan.FromMinutes(5));
        Assert.That(plane.Running(id), Has.Length.EqualTo(replicas));
        return id;
    }

    /// <summary>Creates a service with three replicas and an update whose first new task is rejected.</summary>
    private ServiceId Failed(UpdatePolicy policy)
    {
        var id = Converged(3, policy);
        Update(id, "app:2");
        plane.Settle();
        plane.Report(NewTasks(id).First(), TaskState.Rejected, "No such image: app:2");
        plane.Settle();
        return id;
    }

    private void AfterDelays(ServiceId id)
    {
        for (var round = 0; round < 10; round++)
        {
            plane.Converge();
            plane.Advance(10 * Second);
        }
        plane.Converge();
        Assert.That(plane.State.Service(id), Is.Not.Null);
    }

    private ServiceTask[] NewTasks(ServiceId id) => [.. plane.State.TasksOf(id).Values
        .Where(task => task.Revision == plane.State.Service(id)!.TemplateRevision && task.Desired <= TaskState.Complete)];

    private string Culprit(ServiceId id) =>
        plane.State.TasksOf(id).Values.Single(task => task.Status.State == TaskState.Rejected).Id.Value;

    private void Update(ServiceId id, string image) => Change(id, spec => spec with
    {
        Template = spec.Template with { Container = spec.Template.Container with { Image = image } },
    });

    private void Change(ServiceId id, Func<ServiceSpec, ServiceSpec> change) => plane.UpdateService(id, change);

    private void Scale(ServiceId id, int replicas) => plane.Scale(id, replicas);
}
