using System.Collections.Concurrent;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Probes;

[TestFixture]
internal sealed class TaskProberTests
{
    private static readonly ExecResult Pass = new(0, "");
    private static readonly ExecResult Fail = new(1, "still loading");

    [Test]
    public async Task A_task_runs_once_ready_and_reports_a_loss_of_readiness()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => Fail;
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Readiness.Prefix)));
        await ProbeAsync(rig, 2);
        await Eventually.True("the report", () => rig.StatusOf(1)?.Message == "waiting for the readiness probe");
        Assert.That(rig.StatusOf(1), Has.Property("State").EqualTo(TaskState.Starting).And.Property("Error").Empty);

        rig.Runtime.Answer = _ => Pass;
        await ProbeAsync(rig, 1);
        await rig.UntilAsync(1, TaskState.Running);

        rig.Runtime.Answer = _ => Fail;
        await ProbeAsync(rig, 2);
        Assert.That(rig.StatusOf(1)!.Error, Is.Empty, "three in a row make it");
        await ProbeAsync(rig, 1);
        await UntilErrorAsync(rig, "not ready: the probe command exited with code 1: still loading");
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Running), "it goes on");

        rig.Runtime.Answer = _ => Pass;
        await ProbeAsync(rig, 1);
        await UntilErrorAsync(rig, "");
    }

    [Test]
    public async Task A_task_that_never_gets_ready_reports_why_after_the_start_period()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => new ExecResult(null, "");
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Readiness.Prefix)));
        await ProbeAsync(rig, 15);
        await UntilErrorAsync(rig, "not ready: the probe command timed out after 5s");
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Starting));
    }

    [Test]
    public async Task A_task_that_fails_its_liveness_probe_is_stopped()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Liveness.Prefix)));
        await rig.UntilAsync(1, TaskState.Running);
        await ProbeAsync(rig, 1);
        rig.Runtime.Answer = _ => Fail;
        await ProbeAsync(rig, 3);
        await rig.UntilAsync(1, TaskState.Failed);
        Assert.That(rig.StatusOf(1)!.Error, Is.EqualTo("liveness probe failed: the probe command exited with code 1: still loading"));
        Assert.That(rig.Runtime.CountOf("stop"), Is.EqualTo(1));
    }

    [Test]
    public async Task An_unavailable_runtime_is_not_a_liveness_failure()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => throw new RuntimeException(RuntimeFailure.Unavailable, "the engine is gone");
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Liveness.Prefix)));
        await rig.UntilAsync(1, TaskState.Running);
        await ProbeAsync(rig, 5);
        Assert.That((rig.StatusOf(1)!.State, rig.StatusOf(1)!.Error), Is.EqualTo((TaskState.Running, "")));
    }

    [Test]
    public async Task A_readiness_probe_that_cannot_run_is_reported()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => throw new RuntimeException(RuntimeFailure.Unavailable, "exec is forbidden");
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Readiness.Prefix)));
        await ProbeAsync(rig, 3);
        await UntilErrorAsync(rig, "not ready: the probe could not be run: exec is forbidden");
        rig.Runtime.Answer = _ => Pass;
        await ProbeAsync(rig, 1);
        await rig.UntilAsync(1, TaskState.Running);
        Assert.That(rig.StatusOf(1)!.Error, Is.Empty);
    }

    [Test]
    public async Task Readiness_and_liveness_wait_for_the_startup_probe()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => Fail;
        rig.Worker.Apply(Assignments.Complete(1, With("startup.cmd=boot", "startup.retries=1000", "live.cmd=live", "live.retries=1")));
        await ProbeAsync(rig, 15);
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Starting));
        Assert.That(rig.Runtime.Calls, Has.None.EndsWith(" live"));

        rig.Runtime.Answer = _ => Pass;
        await rig.AdvanceUntilAsync(1, TaskState.Running, TimeSpan.FromSeconds(1));
        rig.Runtime.Answer = _ => Fail;
        await rig.AdvanceUntilAsync(1, TaskState.Failed, TimeSpan.FromSeconds(1));
        Assert.That(rig.StatusOf(1)!.Error, Does.StartWith("liveness probe failed: the probe command"));
    }

    [Test]
    public async Task A_startup_probe_fails_only_after_its_delay_and_all_its_intervals()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var (start, times) = (rig.Clock.GetUtcNow(), new ConcurrentQueue<DateTimeOffset>());
        rig.Runtime.Answer = _ =>
        {
            times.Enqueue(rig.Clock.GetUtcNow());
            return Fail;
        };
        rig.Worker.Apply(Assignments.Complete(1, With("startup.cmd=boot", "startup.initial-delay=20s", "startup.retries=3")));
        await rig.AdvanceUntilAsync(1, TaskState.Failed, TimeSpan.FromSeconds(1));
        Assert.That(times.First() - start, Is.AtLeast(TimeSpan.FromSeconds(20)));
        Assert.That(times.Last() - start, Is.AtLeast(TimeSpan.FromSeconds(50)));
        Assert.That(rig.StatusOf(1)!.Error, Does.Contain("the startup probe did not succeed: the probe command exited with code 1"));
    }

    [Test]
    public async Task Readiness_can_require_consecutive_successes()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var (count, readyAfter) = (0, 0);
        rig.Runtime.Answer = _ => Interlocked.Increment(ref count) == 3 ? Fail : Pass;
        rig.Reporting = status => readyAfter = status.State == TaskState.Running && readyAfter == 0 ? count : readyAfter;
        rig.Worker.Apply(Assignments.Complete(1, With("ready.cmd=check", "ready.successes=3")));
        await rig.AdvanceUntilAsync(1, TaskState.Running, TimeSpan.FromSeconds(1));
        Assert.That(readyAfter, Is.AtLeast(6));
    }

    [Test]
    public async Task An_exec_probe_expands_a_secret_that_neither_its_status_nor_the_record_shows()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = argument => new ExecResult(1, $"denied: {argument}");
        var task = With("ready.exec=[\"check\",\"-p$(PASSWORD)\"]", "expand-variables=true");
        var secret = new FileReference { Id = new FileId("f1"), Name = "db", Target = "swarmnet.env:PASSWORD" };
        rig.Worker.Apply(Assignments.Complete(1, task with { Template = new() { Container = task.Template.Container with { Secrets = [secret] } } }));
        await Eventually.True("the wait", () => rig.Failed.Contains("Prepare: waiting for a manager to send secret db"));
        rig.Worker.Apply(new SecretOrConfigSet { Put = [new SecretOrConfigContent { Id = secret.Id, Data = "hunter2hunter2\n"u8.ToArray() }] });

        await ProbeAsync(rig, 15);
        await UntilErrorAsync(rig, "not ready: the probe command exited with code 1: denied: -p<hidden>");
        var prepared = rig.Runtime.Prepared.Values.Single();
        Assert.That((prepared.Container.Env.Single(), prepared.Files), Is.EqualTo(("PASSWORD=hunter2hunter2\n", (TaskFolder?)null)));
        Assert.That(rig.Records.Single().Assignment.Template.Container.Env, Is.Empty);
    }

    [Test]
    public async Task The_role_follows_the_probe_and_leaves_the_task_ready([Values] bool isEngineDown)
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => Fail;
        rig.Worker.Apply(Assignments.Complete(1, Probed(ServiceOptions.Primary.Prefix)));
        await rig.UntilAsync(1, TaskState.Running);
        Assert.That(rig.StatusOf(1)!.IsPrimary, Is.False);

        rig.Runtime.Answer = _ => Pass;
        await ProbeAsync(rig, 1);
        await Eventually.True("the promotion", () => rig.StatusOf(1)!.IsPrimary);

        rig.Runtime.Answer = _ => isEngineDown ? throw new RuntimeException(RuntimeFailure.Unavailable, "gone") : Fail;
        await ProbeAsync(rig, 1);
        await Eventually.True("the demotion", () => !rig.StatusOf(1)!.IsPrimary);
        Assert.That(rig.StatusOf(1)!.IsServing, Is.True);
    }

    [TestCase("ready.tcp=80", 1, 0, ExpectedResult = 200)]
    [TestCase("ready.tcp=80", 20, 30, ExpectedResult = 100)]
    [TestCase("ready.tcp=80", 30, 30, ExpectedResult = 3000)]
    [TestCase("ready.cmd=check", 20, 30, ExpectedResult = 1000)]
    public double A_starting_task_is_probed_more_often_while_requests_may_be_held(string option, int age, int hold) =>
        TaskProber.FastIntervalOf(
            ServiceOptions.Readiness.Read(With(option, "ready.interval=10s").ServiceLabels)!,
            TimeSpan.FromSeconds(age), TimeSpan.FromSeconds(hold)).TotalMilliseconds;

    private static Assignment With(params string[] options) => Assignments.Of() with
    {
        ServiceLabels = StringMap.Empty.AddRange(
            options.Select(option => option.Split('=', 2)).Select(pair => KeyValuePair.Create("swarmnet." + pair[0], pair[1]))),
    };

    /// <summary>Advances the clock until this many more probes have run.</summary>
    private static Task ProbeAsync(WorkerRig rig, int answers)
    {
        var given = rig.Runtime.CountOf("execute");
        return Eventually.True($"{answers} more answers", () =>
        {
            rig.Clock.Advance(TimeSpan.FromSeconds(1));
            return rig.Runtime.CountOf("execute") >= given + answers;
        });
    }

    private static Task UntilErrorAsync(WorkerRig rig, string error) =>
        Eventually.TrueAsync(() => rig.StatusOf(1)!.Error == error, $"error '{error}'", () => $"{rig.StatusOf(1)}");

    private static Assignment Probed(string prefix) =>
        Assignments.Of() with { ServiceLabels = StringMap.Empty.Add(prefix + "cmd", "check") };
}
