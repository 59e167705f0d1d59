using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class InterruptionTests
{
    private static readonly TaskId First = Assignments.Id(1);

    [TestCase(false, TaskState.Complete)]
    [TestCase(true, TaskState.Failed)]
    public async Task Exit_code_0_is_no_completion_while_the_host_shuts_down(bool isStopping, TaskState expected)
    {
        await using var rig = await RunningAsync();
        rig.IsHostStopping = isStopping;
        rig.Runtime.Exit(First, 0);
        rig.Runners.Find(First)!.Hint();
        await rig.UntilAsync(1, expected);
    }

    [TestCase(false, TaskState.Complete)]
    [TestCase(true, TaskState.Failed)]
    public async Task Exit_code_0_is_no_completion_when_it_is_found_after_a_reboot(bool hasRebooted, TaskState expected)
    {
        var before = await RunningAsync();
        var saved = before.Records.Single();
        await before.DisposeAsync();
        Assert.That(saved.Boot, Is.Not.Empty);
        before.Runtime.Exit(First, 0);

        await using var after = await new WorkerRig(before.Clock, before.Runtime)
            .StartAsync(hasRebooted ? saved with { Boot = "earlier" } : saved);
        await after.UntilAsync(1, expected);
    }

    [Test]
    public async Task A_writer_does_not_start_beside_the_container_of_an_ended_task()
    {
        await using var rig = await RunningAsync();
        var stopped = new TaskCompletionSource();
        rig.Runtime.Before = (call, ct) => call.StartsWith("stop", StringComparison.Ordinal) ? stopped.Task.WaitAsync(ct) : Task.CompletedTask;
        var givenUp = Assignments.Writer() with { Known = new TaskStatus { State = TaskState.Orphaned } };
        rig.Worker.Apply(Assignments.Change(1, givenUp, Assignments.Writer(2)));
        await Eventually.True("a start that waits", () => !rig.Failed.IsEmpty);
        Assert.That(rig.Runtime.CountOf("start"), Is.EqualTo(1));

        stopped.SetResult();
        await Eventually.True("the end of the old container", () =>
            rig.Runners.Find(First)!.View.Seen is ContainerFinding.Seen { Container.State: ContainerState.Exited });
        rig.Runners.Find(Assignments.Id(2))!.Retry();
        await rig.UntilAsync(2, TaskState.Running);
    }

    private static async Task<WorkerRig> RunningAsync()
    {
        var rig = await new WorkerRig().StartAsync();
        rig.Runtime.SendsEvents = false;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Writer()));
        await rig.UntilAsync(1, TaskState.Running);
        rig.Clock.Advance(TimeSpan.FromSeconds(1)); // past the time in which hints count as echoes
        return rig;
    }
}
