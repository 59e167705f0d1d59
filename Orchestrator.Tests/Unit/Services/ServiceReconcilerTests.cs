namespace Orchestrator.Tests.Unit.Services;

public sealed class ServiceReconcilerTests
{
    private ControlPlane plane = null!;

    [SetUp]
    public void ThreeNodes()
    {
        plane = new ControlPlane();
        foreach (var name in new[] { "a", "b", "c" })
            plane.AddNode(name);
    }

    [Test]
    public void A_new_service_gets_a_running_task_in_each_slot()
    {
        var id = plane.AddService("web", 3);
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.Slot), Is.EqualTo(new[] { 1, 2, 3 }));
    }

    [Test]
    public void A_failed_task_is_replaced_in_its_slot_after_its_delay()
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Delay = TimeSpan.FromSeconds(3) }));
        var failed = plane.Running(id)[0];
        plane.Report(failed, TaskState.Failed, "task: non-zero exit (1)");
        var wakeAt = plane.Settle();
        Assert.That(wakeAt, Is.EqualTo(plane.Now.AddSeconds(3)));
        Assert.That(plane.Wanted(id), Has.One.Matches<ServiceTask>(t => t is { Slot: 1, Desired: TaskState.Ready }));
        Assert.That(plane.State.Task(failed.Id)!.Desired, Is.EqualTo(TaskState.Shutdown));
        plane.Advance(TimeSpan.FromSeconds(3));
        plane.Converge();
        Assert.That(plane.Running(id), Has.Length.EqualTo(1));
    }

    [Test]
    public void Consecutive_failures_double_the_delay_and_a_stable_run_resets_it()
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Delay = TimeSpan.FromSeconds(4) }));
        var delays = Enumerable.Range(0, 3).Select(_ => FailOnce(id)).ToArray();
        Assert.That(delays[0], Is.EqualTo(TimeSpan.FromSeconds(4)));
        Assert.That(delays[1], Is.InRange(TimeSpan.FromSeconds(6), TimeSpan.FromSeconds(8)));
        Assert.That(delays[2], Is.InRange(TimeSpan.FromSeconds(12), TimeSpan.FromSeconds(16)));
        plane.Advance(Defaults.StableRun);
        Assert.That(FailOnce(id), Is.EqualTo(TimeSpan.FromSeconds(4)));
    }

    [Test]
    public void The_delay_of_a_crash_loop_is_capped()
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Delay = TimeSpan.Zero }));
        var delays = Enumerable.Range(0, 30).Select(_ => FailOnce(id)).ToArray();
        Assert.That(delays[0], Is.EqualTo(TimeSpan.Zero));
        Assert.That(delays[1], Is.GreaterThan(TimeSpan.Zero));
        Assert.That(delays, Is.All.LessThanOrEqualTo(Defaults.RestartDelayCap));
    }

    [TestCase(RestartCondition.None, TaskState.Failed, false)]
    [TestCase(RestartCondition.None, TaskState.Complete, false)]
    [TestCase(RestartCondition.OnFailure, TaskState.Complete, false)]
    [TestCase(RestartCondition.OnFailure, TaskState.Failed, true)]
    [TestCase(RestartCondition.OnFailure, TaskState.Rejected, true)]
    [TestCase(RestartCondition.Any, TaskState.Complete, true)]
    public void The_restart_condition_decides_which_tasks_are_replaced(RestartCondition condition, TaskState end, bool replaced)
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Condition = condition }));
        plane.Report(plane.Running(id)[0], end);
        if (plane.Settle() is { } wakeAt)
            plane.Advance(wakeAt - plane.Now);
        plane.Settle();
        Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(replaced ? 2 : 1));
    }

    [Test]
    public void No_more_restarts_than_the_policy_allows()
    {
        var policy = new RestartPolicy { Delay = TimeSpan.Zero, MaxAttempts = 2 };
        var id = Converged("web", 1, spec => WithRestart(spec, policy));
        FailOnce(id);
        FailOnce(id);
        plane.Report(plane.Running(id)[0], TaskState.Failed);
        plane.Converge();
        Assert.That(plane.Running(id), Is.Empty);
        Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(3));
    }

    [Test]
    public void Attempts_older_than_the_window_do_not_count()
    {
        var policy = new RestartPolicy { Delay = TimeSpan.Zero, MaxAttempts = 1, Window = TimeSpan.FromSeconds(30) };
        var id = Converged("web", 1, spec => WithRestart(spec, policy));
        FailOnce(id);
        plane.Advance(TimeSpan.FromSeconds(31));
        FailOnce(id);
        Assert.That(plane.Running(id), Has.Length.EqualTo(1));
    }

    [Test]
    public void Tasks_of_a_node_that_is_down_move_at_once_and_do_not_count_as_failures()
    {
        var id = Converged("web", 3);
        plane.SetNodeState("a", NodeState.Down);
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.NodeId!.Value.Value), Is.EquivalentTo(new[] { "b", "c", "b" })
            .Or.EquivalentTo(new[] { "b", "c", "c" }));
        Assert.That(plane.Running(id).Select(task => task.Restart?.Failures ?? 0), Is.All.Zero);
    }

    [Test]
    public void Replaced_tasks_are_stopped_when_their_node_returns()
    {
        var id = Converged("web", 3);
        plane.SetNodeState("a", NodeState.Down);
        plane.Converge();
        plane.SetNodeState("a", NodeState.Ready);
        plane.Converge();
        Assert.That(plane.State.TasksOn(new NodeId("a")).Values.Select(task => task.Status.State), Is.All.EqualTo(TaskState.Shutdown));
        Assert.That(plane.Running(id), Has.Length.EqualTo(3));
    }

    [Test]
    public void A_drained_node_is_emptied_and_a_paused_one_keeps_its_tasks()
    {
        var id = Converged("web", 3);
        plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Drain } });
        plane.ChangeNode("b", node => node with { Spec = node.Spec with { Availability = Availability.Pause } });
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.NodeId!.Value.Value), Is.EquivalentTo(new[] { "b", "c", "c" }));
    }

    [Test]
    public void Scaling_down_takes_from_the_fullest_nodes_and_the_highest_slots()
    {
        var id = Converged("web", 6);
        plane.Scale(id, 3);
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.NodeId!.Value.Value), Is.EquivalentTo(new[] { "a", "b", "c" }));
        Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(3), "removed tasks are forgotten");
    }

    [Test]
    public void Scaling_to_zero_and_back_works()
    {
        var id = Converged("web", 6);
        plane.Scale(id, 0);
        plane.Converge();
        Assert.That(plane.State.TasksOf(id), Is.Empty);
        plane.Scale(id, 2);
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.Slot), Is.EqualTo(new[] { 1, 2 }));
    }

    [Test]
    public void A_new_template_replaces_one_task_at_a_time_stop_first()
    {
        var id = Converged("web", 3, spec => spec with { Update = new UpdatePolicy { Monitor = TimeSpan.Zero } });
        plane.UpdateService(id, spec => WithImage(spec, "app:2"), template: true);
        var fewest = 3;
        for (var step = 0; step < 50 && plane.Running(id).Any(task => task.Revision == 1); step++)
        {
            plane.Settle();
            fewest = Math.Min(fewest, plane.Running(id).Length);
            Assert.That(plane.State.TasksOf(id).Values.GroupBy(task => task.Slot).Select(slot =>
                slot.Count(task => task.Desired == TaskState.Running && !task.Status.State.IsTerminal())), Is.All.AtMost(1));
            plane.RunAgents();
        }
        plane.Converge();
        Assert.That(fewest, Is.EqualTo(2));
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 2, 2, 2 }));
    }

    [Test]
    public void A_template_that_does_not_start_stops_the_update_and_not_the_service()
    {
        var id = Converged("web", 3);
        plane.UpdateService(id, spec => WithImage(spec, "broken:1"), template: true);
        for (var step = 0; step < 20; step++)
        {
            plane.Settle();
            foreach (var task in plane.Wanted(id).Where(task => task.Revision == 2 && task.NodeId is not null))
                plane.Report(task, TaskState.Rejected, "No such image: broken:1");
            plane.RunAgents();
            plane.Advance(TimeSpan.FromMinutes(1));
        }
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 1, 1, 1 }));
    }

    [Test]
    public void A_rejected_task_is_retried_only_after_its_restart_delay()
    {
        var id = plane.AddService("web", 1);
        plane.Settle();
        for (var failure = 1; failure <= 4; failure++)
        {
            plane.Report(plane.Wanted(id).Single(), TaskState.Rejected, "No such image: app:1");
            var wakeAt = plane.Settle();
            Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(failure), "nothing is made before the delay is over");
            Assert.That(wakeAt - plane.Now, Is.GreaterThanOrEqualTo(Defaults.RestartDelay));
            plane.Advance(wakeAt!.Value - plane.Now);
            plane.Settle();
        }
    }

    [Test]
    public void A_rollback_completes_when_every_task_runs_the_old_template()
    {
        var id = Converged("web", 2);
        plane.UpdateService(id, spec => WithImage(spec, "app:2"), template: true);
        plane.Converge();
        var service = plane.State.Service(id)!;
        plane.Apply(Control.Store.Change.Update(service with
        {
            TemplateRevision = 1, UpdateStatus = new UpdateStatus { State = UpdateState.RollbackStarted, StartedAt = plane.Now },
        }));
        plane.Settle();
        Assert.That(plane.State.Service(id)!.UpdateStatus!.State, Is.EqualTo(UpdateState.RollbackStarted));
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 1, 1 }));
        Assert.That(plane.State.Service(id)!.UpdateStatus!.State, Is.EqualTo(UpdateState.RollbackCompleted));
    }

    [Test]
    public void An_update_completes_when_every_task_runs_the_new_template()
    {
        var id = Converged("web", 2);
        Update(id, spec => WithImage(spec, "app:2"));
        plane.Settle();
        Assert.That(StateOfUpdate(id), Is.EqualTo(UpdateState.Updating));
        plane.Converge();
        Assert.That(plane.Running(id).Select(task => task.Revision), Is.EqualTo(new ulong[] { 2, 2 }));
        Assert.That(StateOfUpdate(id), Is.EqualTo(UpdateState.Completed));
        Assert.That(plane.State.Service(id)!.UpdateStatus!.CompletedAt, Is.EqualTo(plane.Now));
    }

    [Test]
    public void An_update_whose_tasks_are_rejected_again_and_again_is_not_complete()
    {
        var id = Converged("web", 1);
        Update(id, spec => WithImage(spec, "broken:1"));
        plane.Settle();
        plane.Report(plane.Wanted(id).Single(task => task.Revision == 2), TaskState.Rejected, "No such image: broken:1");
        plane.Settle();
        Assert.That(StateOfUpdate(id), Is.EqualTo(UpdateState.Updating));
    }

    [Test]
    public void An_update_whose_tasks_have_ended_for_good_is_complete()
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Condition = RestartCondition.None }));
        Update(id, spec => WithImage(spec, "app:2"));
        plane.Converge();
        var task = plane.Running(id).Single();
        Update(id, spec => WithImage(spec, "app:3"));
        plane.Converge();
        Assert.That(plane.Running(id).Single().Id, Is.Not.EqualTo(task.Id));
        Update(id, spec => spec with { Labels = spec.Labels.SetItem("tier", "web") }, template: false);
        plane.Report(plane.Running(id).Single(), TaskState.Failed);
        plane.Converge();
        Assert.That(StateOfUpdate(id), Is.EqualTo(UpdateState.Completed));
    }

    private void Update(ServiceId id, Func<ServiceSpec, ServiceSpec> change, bool template = true)
    {
        plane.UpdateService(id, change, template);
        plane.Apply(Control.Store.Change.Update(plane.State.Service(id)! with
        {
            UpdateStatus = new UpdateStatus { State = UpdateState.Updating, StartedAt = plane.Now },
        }));
    }

    private UpdateState StateOfUpdate(ServiceId id) => plane.State.Service(id)!.UpdateStatus!.State;

    [Test]
    public void A_replacement_starts_only_when_the_old_task_has_ended()
    {
        var id = Converged("web", 1);
        plane.UpdateService(id, spec => WithImage(spec, "app:2"), template: true);
        plane.Settle();
        var replacement = plane.Wanted(id).Single(task => task.Revision == 2);
        plane.Report(replacement, TaskState.Ready);
        plane.Settle();
        Assert.That(plane.State.Task(replacement.Id)!.Desired, Is.EqualTo(TaskState.Ready), "the old one still stops");
        plane.RunAgents();
        plane.Converge();
        Assert.That(plane.Running(id).Single().Id, Is.EqualTo(replacement.Id));
    }

    [Test]
    public void A_removed_service_leaves_nothing()
    {
        var id = Converged("web", 3);
        plane.Apply(Control.Store.Change.Delete(plane.State.Service(id)!));
        plane.Converge();
        Assert.That(plane.State.Tasks, Is.Empty);
        Assert.That(plane.State.Revisions, Is.Empty);
    }

    [Test]
    public void Each_slot_keeps_a_short_history()
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Delay = TimeSpan.Zero }));
        for (var i = 0; i < 8; i++)
            FailOnce(id);
        Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(Defaults.TaskHistoryLimit));
    }

    [Test]
    public void Old_revisions_are_pruned_unless_in_use([Values(1, 2)] int replicas)
    {
        var id = Converged("web", 1);
        for (var i = 0; i < 20; i++)
            plane.UpdateService(id, spec => spec with { Labels = spec.Labels.SetItem("n", $"{i}") }, template: false);
        plane.Scale(id, replicas); // with 1, no task changes
        plane.Converge();
        var numbers = plane.State.RevisionsOf(id).Select(revision => revision.Number).ToArray();
        Assert.That(numbers, Does.Contain(1UL).And.Contain(22UL));
        Assert.That(numbers, Has.Length.LessThanOrEqualTo(12));
    }

    [Test]
    public void A_task_is_orphaned_after_its_node_is_down_for_a_day()
    {
        var id = Converged("web", 1);
        var task = plane.Running(id).Single();
        plane.SetNodeState(task.NodeId!.Value.Value, NodeState.Down);
        plane.Converge();
        plane.Advance(Defaults.OrphanAfter);
        plane.Converge();
        Assert.That(plane.State.Task(task.Id)!.Status.State, Is.EqualTo(TaskState.Orphaned));
    }

    [TestCase(RestartCondition.None, TaskState.Failed)]
    [TestCase(RestartCondition.OnFailure, TaskState.Complete)]
    public void Node_loss_does_not_restart_a_task_that_the_policy_left_stopped(
        RestartCondition condition, TaskState end)
    {
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Condition = condition }));
        var task = plane.Running(id).Single();
        plane.Report(task, end);
        plane.Settle();
        plane.SetNodeState(task.NodeId!.Value.Value, NodeState.Down);
        plane.Converge();
        Assert.That(plane.State.TasksOf(id), Has.Count.EqualTo(1));
    }

    [TestCase(1)]
    [TestCase(-1)]
    public void Node_clock_skew_does_not_affect_restart_delays(int hours)
    {
        plane.ClockErrorOfNodes = TimeSpan.FromHours(hours);
        var id = Converged("web", 1, spec => WithRestart(spec, new RestartPolicy { Delay = TimeSpan.FromSeconds(4) }));
        Assert.That(FailOnce(id), Is.EqualTo(TimeSpan.FromSeconds(4)));
        Assert.That(FailOnce(id), Is.InRange(TimeSpan.FromSeconds(6), TimeSpan.FromSeconds(8)), "twice in a row");
    }

    [Test]
    public void Tasks_of_a_removed_node_are_orphaned_and_replaced()
    {
        var id = Converged("web", 1);
        var task = plane.Running(id).Single();
        plane.Apply(Control.Store.Change.Delete(plane.State.Node(task.NodeId!.Value)!));
        plane.Converge();
        Assert.That(plane.State.Task(task.Id)!.Status.State, Is.EqualTo(TaskState.Orphaned));
        Assert.That(plane.State.AllocatedOn(task.NodeId!.Value).Tasks, Is.Zero);
        Assert.That(plane.Running(id), Has.Length.EqualTo(1));
    }

    [Test]
    public void Scaling_down_deletes_the_history_of_removed_slots()
    {
        var id = Converged("web", 4);
        plane.UpdateService(id, spec => WithImage(spec, "app:2"), template: true);
        plane.Converge();
        plane.Scale(id, 1);
        plane.Converge();
        Assert.That(plane.State.TasksOf(id).Values.Select(task => task.Slot), Is.All.EqualTo(1));
    }

    [Test]
    public void Of_two_tasks_in_one_slot_the_running_one_stays()
    {
        var id = Converged("web", 2);
        var running = plane.Running(id)[0];
        plane.Apply(Control.Store.Change.Create(running with
        {
            Id = new TaskId("twin"), Meta = new ObjectMeta(), NodeId = null, Status = new TaskStatus(),
        }));
        plane.Converge();
        Assert.That(plane.Wanted(id).Select(task => task.Id), Does.Contain(running.Id));
        Assert.That(plane.Wanted(id).Select(task => task.Slot), Is.EqualTo(new[] { 1, 2 }));
    }

    private static ServiceSpec WithImage(ServiceSpec spec, string image) =>
        spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = image } } };

    private static ServiceSpec WithRestart(ServiceSpec spec, RestartPolicy policy) =>
        spec with { Template = spec.Template with { Restart = policy } };

    private ServiceId Converged(string name, int replicas, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var id = plane.AddService(name, replicas, change);
        plane.Converge();
        Assert.That(plane.Running(id), Has.Length.EqualTo(replicas));
        return id;
    }

    /// <summary>Fails the only task and returns the delay until its replacement runs.</summary>
    private TimeSpan FailOnce(ServiceId id)
    {
        plane.Report(plane.Running(id).Single(), TaskState.Failed);
        var failedAt = plane.Now;
        if (plane.Settle() is { } wakeAt)
            plane.Advance(wakeAt - plane.Now);
        plane.Converge();
        return plane.Now - failedAt;
    }

    [Test]
    public void The_smallest_history_limit_keeps_a_recent_kill_for_lack_of_memory()
    {
        var cluster = new ControlPlane();
        cluster.AddCluster();
        cluster.AddNode("a");
        cluster.ChangeCluster(stored => stored with { Spec = stored.Spec with { TaskHistoryLimit = 1 } });
        var id = cluster.AddService("web", 1);
        cluster.Converge();
        var killed = cluster.Running(id).Single();

        cluster.Report(killed, TaskState.Failed, "task: non-zero exit (137): out of memory");
        cluster.Converge();
        Assert.That(cluster.State.Task(killed.Id), Is.Not.Null);

        cluster.Advance(Defaults.FailureWindow);
        cluster.Converge();
        Assert.That(cluster.State.Task(killed.Id), Is.Null);
    }
}
