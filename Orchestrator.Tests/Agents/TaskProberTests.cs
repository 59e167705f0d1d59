using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Runtime;
using Orchestrator.Tests.Builders;

namespace Orchestrator.Tests.Agents;

[TestFixture]
internal sealed class TaskProberTests
{
    private static readonly CommandEnd Yes = new(0, "");
    private static readonly CommandEnd No = new(1, "still loading");

    [Test]
    public async Task A_task_runs_when_it_is_ready_and_says_when_it_is_not_any_more()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => No;
        rig.Worker.Apply(Assignments.Complete(1, Asked(ServiceOptions.Readiness.Prefix)));
        await PassAsync(rig, 2);
        await Eventually.True("the report", () => rig.StatusOf(1)?.Message == "waiting for the readiness probe");
        Assert.That(rig.StatusOf(1), Has.Property("State").EqualTo(TaskState.Starting).And.Property("Error").Empty);

        rig.Runtime.Answer = _ => Yes;
        await PassAsync(rig, 1);
        await rig.UntilAsync(1, TaskState.Running);

        rig.Runtime.Answer = _ => No;
        await PassAsync(rig, 2);
        Assert.That(rig.StatusOf(1)!.Error, Is.Empty, "three in a row make it");
        await PassAsync(rig, 1);
        await UntilErrorAsync(rig, "not ready: the probe command exited with code 1: still loading");
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Running), "it goes on");

        rig.Runtime.Answer = _ => Yes;
        await PassAsync(rig, 1);
        await UntilErrorAsync(rig, "");
    }

    [Test]
    public async Task What_never_gets_ready_says_why_once_it_had_its_time()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => new CommandEnd(null, "");
        rig.Worker.Apply(Assignments.Complete(1, Asked(ServiceOptions.Readiness.Prefix)));
        await PassAsync(rig, 15);
        await UntilErrorAsync(rig, "not ready: the probe command timed out after 5s");
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Starting));
    }

    [Test]
    public async Task A_task_that_is_not_alive_any_more_is_stopped_for_it()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Asked(ServiceOptions.Liveness.Prefix)));
        await rig.UntilAsync(1, TaskState.Running);
        await PassAsync(rig, 1);
        rig.Runtime.Answer = _ => No;
        await PassAsync(rig, 3);
        await rig.UntilAsync(1, TaskState.Failed);
        Assert.That(rig.StatusOf(1)!.Error, Is.EqualTo("liveness probe failed: the probe command exited with code 1: still loading"));
        Assert.That(rig.Runtime.CountOf("stop"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_runtime_that_cannot_ask_is_no_answer()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => throw new RuntimeException(RuntimeFailure.Unavailable, "the engine is gone");
        rig.Worker.Apply(Assignments.Complete(1, Asked(ServiceOptions.Liveness.Prefix)));
        await rig.UntilAsync(1, TaskState.Running);
        await PassAsync(rig, 5);
        Assert.That((rig.StatusOf(1)!.State, rig.StatusOf(1)!.Error), Is.EqualTo((TaskState.Running, "")));
    }

    [Test]
    public async Task What_can_never_be_asked_whether_it_is_ready_says_so()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.Answer = _ => throw new RuntimeException(RuntimeFailure.Unavailable, "exec is forbidden");
        rig.Worker.Apply(Assignments.Complete(1, Asked(ServiceOptions.Readiness.Prefix)));
        await PassAsync(rig, 3);
        await UntilErrorAsync(rig, "not ready: the probe could not be run: exec is forbidden");
        rig.Runtime.Answer = _ => Yes;
        await PassAsync(rig, 1);
        await rig.UntilAsync(1, TaskState.Running);
        Assert.That(rig.StatusOf(1)!.Error, Is.Empty);
    }

    /// <summary>So many answers later.</summary>
    private static Task PassAsync(WorkerRig rig, int answers)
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

    private static Assignment Asked(string question) =>
        Assignments.Of() with { ServiceLabels = StringMap.Empty.Add(question + "cmd", "check") };
}
