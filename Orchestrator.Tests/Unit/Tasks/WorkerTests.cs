using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Tasks;

[TestFixture]
internal sealed class WorkerTests
{
    [Test]
    public async Task A_task_start_needs_exactly_three_calls()
    {
        await using var rig = await new WorkerRig().StartAsync();

        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);

        var id = Assignments.Id(1);
        Assert.That(
            rig.Runtime.Calls.Where(call => call != "list"),
            Is.EqualTo(new[] { $"prepare {id}", $"start c-{id}", $"inspect c-{id}" }));
        Assert.That(
            rig.Reports[id].Select(status => status.State),
            Is.EqualTo(new[]
            {
                TaskState.Accepted, TaskState.Preparing, TaskState.Ready, TaskState.Starting, TaskState.Running,
            }));
    }

    [Test]
    public async Task A_writer_reports_its_facts_before_it_may_start_and_in_every_later_status()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Facts = new() { WritableTargets = ["/data"] };

        rig.Worker.Apply(Assignments.Complete(1, Assignments.Writer()));
        await rig.UntilAsync(1, TaskState.Running);
        rig.Runtime.Exit(Assignments.Id(1), 1);
        await rig.AdvanceUntilAsync(1, TaskState.Failed, TimeSpan.FromMilliseconds(100));

        Assert.That(rig.Reports[Assignments.Id(1)].Where(status => status.State >= TaskState.Ready).Select(status => status.Facts.Single()),
            Has.All.EqualTo(rig.Runtime.Facts));
    }

    [Test]
    public async Task A_writer_that_an_earlier_version_started_reports_its_facts_without_a_restart()
    {
        await using var earlier = await new WorkerRig().StartAsync();
        earlier.Worker.Apply(Assignments.Complete(1, Assignments.Writer()));
        await earlier.UntilAsync(1, TaskState.Running);
        await using var rig = new WorkerRig();
        rig.Runtime.Add(earlier.Runtime.Containers.Single());
        rig.Runtime.Facts = new() { WritableTargets = ["/data"] };

        await rig.StartAsync(TaskRecord.New(Assignments.Writer() with { StoredStatus = earlier.StatusOf(1)! }));
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Writer()));

        await Eventually.True("the facts are reported", () => rig.StatusOf(1) is { State: TaskState.Running, Facts.IsEmpty: false });
        Assert.That(rig.Runtime.CountOf("stop"), Is.Zero);
    }

    [Test]
    public async Task A_task_waits_for_its_secrets_has_them_while_it_runs_and_leaves_none()
    {
        var memory = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;
        try
        {
            await using var rig = await new WorkerRig(memory: Path.Combine(memory, "files")).StartAsync();
            var task = Assignments.Of();
            var secret = new FileReference { Id = new FileId("db"), Name = "db", Target = "db", Mode = 0x124 };
            rig.Worker.Apply(Assignments.Complete(1, task with
            {
                Template = new TaskTemplate { Container = task.Template.Container with { Secrets = [secret] } },
            }));
            await Eventually.TrueAsync(
                () => rig.StatusOf(1)?.Error == "waiting for a manager to send secret db", "it says what it waits for");

            rig.Worker.Apply(new SecretOrConfigSet { Put = [new SecretOrConfigContent { Id = secret.Id, Data = "x"u8.ToArray() }] });
            await rig.UntilAsync(1, TaskState.Running);
            var file = rig.Runtime.Prepared[task.TaskId].Files!.Files.Single();
            Assert.That(File.ReadAllText(file.Path), Is.EqualTo("x"));
            Assert.That(rig.StatusOf(1)!.Error, Is.Empty);

            rig.Runtime.Exit(task.TaskId, 0);
            rig.Clock.Advance(TimeSpan.FromMinutes(1));
            await rig.UntilAsync(1, TaskState.Complete);
            await Eventually.TrueAsync(() => !Directory.EnumerateFileSystemEntries(memory).Any(), "its files are gone");
        }
        finally
        {
            Directory.Delete(memory, recursive: true);
        }
    }

    [Test]
    public async Task A_task_does_not_start_after_its_in_memory_secrets_are_lost()
    {
        var memory = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;
        try
        {
            var files = Path.Combine(memory, "files");
            await using var rig = await new WorkerRig(memory: files).StartAsync();
            var task = Assignments.Of(desired: TaskState.Ready);
            var secret = new FileReference { Id = new FileId("db"), Name = "db", Target = "db", Mode = 0x124 };
            task = task with
            {
                Template = new TaskTemplate { Container = task.Template.Container with { Secrets = [secret] } },
            };
            rig.Worker.Apply(new SecretOrConfigSet { Put = [new SecretOrConfigContent { Id = secret.Id, Data = "x"u8.ToArray() }] });
            rig.Worker.Apply(Assignments.Complete(1, task));
            await rig.UntilAsync(1, TaskState.Ready);

            Directory.Delete(files, recursive: true);
            rig.Worker.Apply(Assignments.Change(1, task with { Desired = TaskState.Running }));
            await Eventually.TrueAsync(() => rig.StatusOf(1)!.State.IsTerminal(), "it has ended");
            Assert.That(rig.StatusOf(1)!.Error, Does.Contain("the task's secrets and configs were lost"));
            Assert.That(rig.Runtime.CountOf("start"), Is.Zero);
        }
        finally
        {
            Directory.Delete(memory, recursive: true);
        }
    }

    [Test]
    public async Task A_start_event_causes_at_most_one_delayed_inspection()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);

        rig.Runtime.Exit(Assignments.Id(1), 3);
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(100));
        Assert.That(rig.Runtime.CountOf("inspect"), Is.EqualTo(1));

        int? inspects = null; // the exit event may arrive late and cause one more inspection
        rig.Reporting = _ => inspects ??= rig.Runtime.CountOf("inspect");
        await rig.AdvanceUntilAsync(1, TaskState.Failed, TimeSpan.FromMilliseconds(100));
        Assert.That(rig.StatusOf(1)!.Error, Is.EqualTo("task: non-zero exit (3)"));
        Assert.That(inspects, Is.EqualTo(2));
    }

    [Test]
    public async Task A_task_keeps_its_prepare_notice_but_not_its_registry_credentials()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Notice = "local image";
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of() with { RegistryAuth = "secret", Pull = PullPolicy.Missing }));
        await rig.UntilAsync(1, TaskState.Running);
        Assert.That(rig.StatusOf(1)!.Notice, Is.EqualTo("local image"));
        Assert.That((rig.Runtime.Prepared[Assignments.Id(1)].RegistryAuth, rig.Runtime.Prepared[Assignments.Id(1)].Pull),
            Is.EqualTo(("secret", PullPolicy.Missing)));
        Assert.That(rig.Records.Single().Assignment.RegistryAuth, Is.Empty);

        rig.Runtime.Exit(Assignments.Id(1), 0);
        await rig.AdvanceUntilAsync(1, TaskState.Complete, TimeSpan.FromMilliseconds(100));
        Assert.That(rig.StatusOf(1)!.Notice, Is.EqualTo("local image"));
    }

    [Test]
    public async Task Templates_are_filled_in_for_the_runtime()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var wanted = Assignments.Of(2);
        var container = wanted.Template.Container with { Env = ["ME={{.Task.Name}} on {{.Node.Hostname}}"] };

        rig.Worker.Apply(Assignments.Complete(1, With(wanted, container)));
        await rig.UntilAsync(2, TaskState.Running);

        var prepared = rig.Runtime.Prepared[Assignments.Id(2)];
        Assert.That(prepared.Container.Env, Is.EqualTo(new[] { $"ME=web.2.{Assignments.Id(2)} on alpha" }));
        Assert.That(prepared.Name, Is.EqualTo($"web.2.{Assignments.Id(2)}"));
    }

    [Test]
    public async Task A_label_that_a_template_needs_and_the_service_lacks_rejects_the_task()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var wanted = Assignments.Of();
        var container = wanted.Template.Container with { Hostname = "{{.Service.Labels.zone}}" };

        rig.Worker.Apply(Assignments.Complete(1, With(wanted, container)));

        await rig.UntilAsync(1, TaskState.Rejected);
        Assert.That(rig.StatusOf(1)!.Error, Does.StartWith("template: hostname: the service has no label \"zone\""));
        Assert.That(rig.Runtime.CountOf("prepare"), Is.Zero);
    }

    [Test]
    public async Task A_removed_task_is_stopped_removed_and_forgotten()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);

        rig.Worker.Apply(Assignments.Remove(1, Assignments.Id(1)));
        await rig.UntilForgottenAsync(1);

        Assert.That(rig.Runtime.Containers, Is.Empty);
        Assert.That(rig.Runtime.Calls, Does.Contain($"stop c-{Assignments.Id(1)} 10"));
    }

    [Test]
    public async Task A_complete_set_ends_what_is_not_in_it_and_keeps_the_rest()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2)));
        await rig.UntilAsync(1, TaskState.Running);
        await rig.UntilAsync(2, TaskState.Running);

        rig.Worker.Apply(Assignments.Complete(7, Assignments.Of(2)));
        await rig.UntilForgottenAsync(1);

        Assert.That(rig.Runtime.Containers.Single().TaskId, Is.EqualTo(Assignments.Id(2)));
        Assert.That(rig.Runtime.CountOf("start"), Is.EqualTo(2));
    }

    [Test]
    public async Task Tasks_of_a_killed_daemon_are_adopted_before_any_manager_answers_and_never_started_twice()
    {
        await using var rig = new WorkerRig();
        rig.Runtime.Add(Container(1, ContainerState.Running));
        rig.Runtime.Add(Container(2, ContainerState.Exited) with { ExitCode = 4 });
        rig.Runtime.Add(Container(3, ContainerState.Running));
        var first = TaskRecord.New(Assignments.Of(1) with { StoredStatus = new TaskStatus { State = TaskState.Preparing } });
        var second = TaskRecord.New(Assignments.Of(2) with { StoredStatus = new TaskStatus { State = TaskState.Running } });

        await rig.StartAsync(first, second);
        await rig.UntilAsync(1, TaskState.Running);
        await rig.UntilAsync(2, TaskState.Failed);
        Assert.That(rig.StatusOf(2)!.Error, Is.EqualTo("task: non-zero exit (4)"));
        Assert.That(rig.Runtime.Containers, Has.Count.EqualTo(3), "nobody has said that the third may go");

        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2), Assignments.Of(3)));
        await rig.UntilAsync(3, TaskState.Running);
        Assert.That(rig.Runtime.CountOf("prepare") + rig.Runtime.CountOf("start"), Is.Zero);
    }

    [Test]
    public async Task A_container_of_an_unassigned_task_is_stopped_and_removed_exactly_once()
    {
        await using var rig = new WorkerRig();
        rig.Runtime.Add(Container(5, ContainerState.Running));
        await rig.StartAsync();

        rig.Worker.Apply(Assignments.Complete(1));
        rig.Worker.Apply(Assignments.Complete(2));
        await Eventually.TrueAsync(() => rig.Runtime.Containers.Count == 0, "the leftover is gone");
        await rig.UntilForgottenAsync(5);

        Assert.That((rig.Runtime.CountOf("stop"), rig.Runtime.CountOf("remove")), Is.EqualTo((1, 1)));
        Assert.That(rig.Reports, Is.Empty, "nobody is told about a task that nobody knows");
    }

    [TestCase(false, TestName = "A_copy_of_a_tasks_container_is_stopped_and_the_task_runs_on")]
    [TestCase(true, TestName = "A_copy_of_a_tasks_container_is_not_taken_for_it_after_a_restart")]
    public async Task DuplicateStopper(bool isRestored)
    {
        await using var rig = new WorkerRig();
        var own = Container(1, ContainerState.Running);
        rig.Runtime.Add(own);
        rig.Runtime.Add(own with { ContainerId = "copy" });
        var wanted = Assignments.Of(1) with
        {
            StoredStatus = new TaskStatus { State = TaskState.Running, Container = new ContainerStatus { ContainerId = own.ContainerId } },
        };
        await rig.StartAsync(isRestored ? [TaskRecord.New(wanted)] : []);

        rig.Worker.Apply(Assignments.Complete(1, wanted));

        await Eventually.TrueAsync(
            () => rig.Runtime.Containers.Single(container => container.ContainerId == "copy").State == ContainerState.Exited,
            "the copy is stopped");
        Assert.That(rig.Runtime.Calls.Where(call => call.StartsWith("stop", StringComparison.Ordinal)), Is.EqualTo(new[] { "stop copy 10" }));
        Assert.That(rig.Runtime.Containers, Has.Count.EqualTo(2), "it is somebody's");
    }

    [Test]
    public async Task After_a_reconnect_only_statuses_that_the_managers_lack_are_resent()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2)));
        await rig.UntilAsync(1, TaskState.Running);
        await rig.UntilAsync(2, TaskState.Running);
        Drain(rig.Outbox);

        rig.Worker.Apply(Assignments.Complete(
            9, Assignments.Of(1), Assignments.Of(2) with { StoredStatus = rig.StatusOf(2)! }));

        var report = rig.Outbox.Take();
        Assert.That(report!.Updates.Select(update => update.TaskId), Is.EqualTo(new[] { Assignments.Id(1) }));
        Assert.That(report.Updates[0].Status.State, Is.EqualTo(TaskState.Running));
    }

    [Test]
    public async Task A_long_pull_is_canceled_when_the_task_is_shut_down()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var pulling = new TaskCompletionSource();
        rig.Runtime.Before = async (call, ct) =>
        {
            if (!call.StartsWith("prepare", StringComparison.Ordinal))
                return;
            pulling.TrySetResult();
            await Task.Delay(Timeout.InfiniteTimeSpan, rig.Clock, ct);
        };
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await pulling.Task.WaitAsync(TimeSpan.FromSeconds(20));

        rig.Worker.Apply(Assignments.Change(1, Assignments.Of(desired: TaskState.Shutdown)));

        await rig.UntilAsync(1, TaskState.Shutdown);
        Assert.That(rig.Runtime.CountOf("start"), Is.Zero);
    }

    [Test]
    public async Task The_periodic_sweep_catches_a_lost_runtime_event()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.SendsEvents = false;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);
        rig.Runtime.Exit(Assignments.Id(1), 0);

        await rig.Clock.UntilTimerAsync(TimeSpan.FromSeconds(30));
        rig.Clock.Advance(TimeSpan.FromSeconds(30));

        await rig.UntilAsync(1, TaskState.Complete);
    }

    [Test]
    public async Task A_quiet_node_lists_its_containers_every_two_minutes()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.SendsEvents = false;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);
        await PassAsync(intervals: 4);
        var lists = rig.Runtime.CountOf("list");
        await PassAsync(intervals: 8);
        Assert.That(rig.Runtime.CountOf("list") - lists, Is.EqualTo(2));

        rig.Runtime.Exit(Assignments.Id(1), 0);
        await PassAsync(intervals: 4);
        await rig.UntilAsync(1, TaskState.Complete);

        async Task PassAsync(int intervals)
        {
            var interval = rig.Context.Options.ResyncInterval;
            await rig.Clock.UntilTimerAsync(interval);
            for (var passed = 0; passed < intervals; passed++)
            {
                rig.Clock.Advance(interval);
                await rig.Clock.UntilTimerAsync(interval);
            }
        }
    }

    [Test]
    public async Task An_engine_outage_fails_no_task_and_recovery_retries_immediately()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var isUnreachable = true;
        rig.Runtime.Before = (_, _) => Volatile.Read(ref isUnreachable)
            ? throw new RuntimeException(RuntimeFailure.Unavailable, "the engine does not answer")
            : Task.CompletedTask;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(250));
        Assert.That(rig.StatusOf(1)!.Error, Is.EqualTo("the engine does not answer"));

        Volatile.Write(ref isUnreachable, false);
        rig.Worker.Recover();

        await rig.UntilAsync(1, TaskState.Running);
    }

    [Test]
    public async Task A_sharing_task_waits_for_its_source_task_and_starts_as_soon_as_that_runs()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var pulled = new TaskCompletionSource();
        rig.Runtime.Before = (call, _) =>
            call == $"prepare {Assignments.Id(1)}" ? pulled.Task
            : call == $"prepare {Assignments.Id(2)}" && rig.StatusOf(1)?.State != TaskState.Running
                ? throw new RuntimeException(RuntimeFailure.Pending, "waiting for s")
                : Task.CompletedTask;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(), Assignments.Of(2) with
        {
            ServiceLabels = StringMap.Empty.Add(ServiceOptions.NetworkFrom.Label, "s"),
            Shared = [new SharedTask { Service = "s", TaskId = Assignments.Id(1) }],
        }));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(250));
        Assert.That(rig.StatusOf(2), Has.Property("State").EqualTo(TaskState.Preparing).And.Property("Error").EqualTo("waiting for s"));

        pulled.SetResult();

        await rig.UntilAsync(2, TaskState.Running); // without advancing the clock
        Assert.That(rig.Runtime.Prepared[Assignments.Id(2)].Shared, Is.EqualTo(
            new[] { new SharedSource(Assignments.Id(1), new Dependency("s") { Network = true }) }));
    }

    [Test]
    public async Task A_source_task_that_starts_during_the_sharing_check_is_not_missed()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var (checking, started) = (new TaskCompletionSource(), new TaskCompletionSource());
        rig.Runtime.Before = async (call, _) =>
        {
            if (call == $"prepare {Assignments.Id(1)}")
                await checking.Task;
            if (call != $"prepare {Assignments.Id(2)}" || !checking.TrySetResult())
                return;
            await started.Task; // so the Pending result is stale when it arrives
            throw new RuntimeException(RuntimeFailure.Pending, "waiting for s");
        };
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of(), Assignments.Of(2) with
        {
            ServiceLabels = StringMap.Empty.Add(ServiceOptions.VolumesFrom.Label, "s"),
            Shared = [new SharedTask { Service = "s", TaskId = Assignments.Id(1) }],
        }));
        await rig.UntilAsync(1, TaskState.Running);

        started.SetResult();

        await rig.UntilAsync(2, TaskState.Running); // without advancing the clock
    }

    [Test]
    public async Task A_hanging_runtime_call_times_out_and_is_retried()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var hanging = new TaskCompletionSource();
        // The call ignores cancellation too.
        rig.Runtime.Before = (call, _) => call.StartsWith("start", StringComparison.Ordinal) && hanging.TrySetResult()
            ? new TaskCompletionSource().Task
            : Task.CompletedTask;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await hanging.Task.WaitAsync(TimeSpan.FromSeconds(20));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMinutes(2));
        rig.Clock.Advance(TimeSpan.FromMinutes(2));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(250));
        Assert.That(rig.Failed, Does.Contain("Start: the runtime did not respond within 120 s"));

        rig.Clock.Advance(TimeSpan.FromSeconds(1));

        await rig.UntilAsync(1, TaskState.Running);
    }

    [Test]
    public async Task No_more_calls_at_once_than_allowed()
    {
        await using var rig = await new WorkerRig(parallelism: 3).StartAsync();
        var (now, most) = (0, 0);
        rig.Runtime.Before = async (call, _) =>
        {
            if (!call.StartsWith("prepare", StringComparison.Ordinal))
                return;
            InterlockedMax(ref most, Interlocked.Increment(ref now));
            await Task.Yield();
            Interlocked.Decrement(ref now);
        };

        var tasks = Enumerable.Range(1, 40).ToList();
        rig.Worker.Apply(Assignments.Complete(1, [.. tasks.Select(number => Assignments.Of(number))]));
        foreach (var task in tasks)
            await rig.UntilAsync(task, TaskState.Running);

        Assert.That(most, Is.InRange(1, 3));
    }

    [Test]
    public async Task Leaving_removes_all_containers_including_unassigned_ones()
    {
        await using var rig = new WorkerRig();
        rig.Runtime.Add(Container(9, ContainerState.Running));
        await rig.StartAsync();
        rig.Worker.Apply(Assignments.Change(0, Assignments.Of(1), Assignments.Of(2)));
        await rig.UntilAsync(1, TaskState.Running);
        await rig.UntilAsync(2, TaskState.Running);

        await rig.Worker.StopAllAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(20));

        Assert.That(rig.Runtime.Containers, Is.Empty);
        Assert.That(rig.TaskCount, Is.Zero);
    }

    private static ContainerObservation Container(int task, ContainerState state) =>
        new(FakeRuntime.ContainerIdOf(Assignments.Id(task)), Assignments.Id(task), state)
        {
            Pid = state == ContainerState.Running ? 50 + task : 0,
        };

    private static Assignment With(Assignment wanted, ContainerSpec container) =>
        wanted with { Template = wanted.Template with { Container = container } };

    private static void Drain(StatusOutbox outbox)
    {
        while (outbox.Take() is { } report)
            outbox.Acknowledge(report.Number);
    }

    private static void InterlockedMax(ref int most, int value)
    {
        for (var seen = most; value > seen; seen = most)
        {
            if (Interlocked.CompareExchange(ref most, value, seen) == seen)
                return;
        }
    }
}
