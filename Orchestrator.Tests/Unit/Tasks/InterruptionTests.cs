using Orchestrator.Core.StoredData;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Pods;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class InterruptionTests
{
    private static readonly TaskId First = Assignments.Id(1);

    /// <summary>The delay of a requested inspection if another one has just begun.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromMilliseconds(100);

    [TestCase(false, TaskState.Complete)]
    [TestCase(true, TaskState.Failed)]
    public async Task Exit_code_0_is_no_completion_while_the_host_shuts_down(bool isStopping, TaskState expected)
    {
        await using var rig = await RunningAsync();
        rig.IsHostStopping = isStopping;
        rig.Runtime.Exit(First, 0);
        rig.Runners.Find(First)!.RequestInspection();
        await rig.AdvanceUntilAsync(1, expected, Debounce);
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

    [TestCase(143, false, true, TaskErrorKind.HostEvent)]
    [TestCase(255, false, true, TaskErrorKind.HostEvent)]
    [TestCase(null, false, true, TaskErrorKind.HostEvent, TestName = "A_container_that_vanishes_in_a_reboot_is_interrupted")]
    [TestCase(null, false, false, TaskErrorKind.Other, TestName = "A_container_that_is_removed_by_hand_has_failed")]
    [TestCase(137, true, true, TaskErrorKind.Other, TestName = "An_OOM_kill_before_a_reboot_is_a_failure")]
    [TestCase(143, false, false, TaskErrorKind.Other)]
    public async Task The_boot_id_decides_and_not_the_exit_code(int? code, bool isOutOfMemory, bool hasRebooted, TaskErrorKind expected)
    {
        var before = await RunningAsync();
        var saved = before.Records.Single();
        await before.DisposeAsync();
        before.Runtime.Exit(First, code);
        before.Runtime.Change(First, ended => ended with { OutOfMemory = isOutOfMemory });
        if (code is null)
            before.Runtime.Lose(First);

        await using var after = await new WorkerRig(before.Clock, before.Runtime)
            .StartAsync(hasRebooted ? saved with { Boot = "earlier" } : saved);
        await after.UntilAsync(1, TaskState.Failed);
        AssertDetails(after.StatusOf(1)!, new TaskError { Kind = expected, IsOutOfMemory = isOutOfMemory });
    }

    [TestCase(PodRole.Pause, "")]
    [TestCase("slow", "slow")]
    public async Task A_pod_is_interrupted_by_the_first_container_that_the_shutdown_ends(string member, string named)
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, PodScript.Pod(PodScript.Init("slow"))));
        await rig.SaysAsync("running init container slow (1 of 1)");
        rig.IsHostStopping = true;
        rig.Runtime.Exit(PodScript.Id, 143, member);
        await rig.ReachAsync(TaskState.Failed);
        AssertDetails(rig.StatusOf(1)!, new TaskError { Kind = TaskErrorKind.HostEvent, Container = named });
    }

    [TestCase(false, TaskErrorKind.EngineEvent)]
    [TestCase(true, TaskErrorKind.Other)]
    public void An_end_during_an_engine_outage_is_an_interruption_unless_a_probe_had_failed(bool isUnhealthy, TaskErrorKind expected)
    {
        var task = TaskRecord.New(Assignments.Writer()) with { Status = new() { State = TaskState.Running }, Unhealthy = isUnhealthy };
        var status = new EngineOutage(EngineOutage.Grace, IsStopped: true).StatusOf(task, isDead: true, DateTimeOffset.UnixEpoch);
        AssertDetails(status!, TaskError.Of(expected));
    }

    [Test]
    public async Task A_writer_does_not_start_beside_the_container_of_an_ended_task()
    {
        await using var rig = await RunningAsync();
        var stopped = new TaskCompletionSource();
        rig.Runtime.Before = (call, ct) => call.StartsWith("stop", StringComparison.Ordinal) ? stopped.Task.WaitAsync(ct) : Task.CompletedTask;
        var givenUp = Assignments.Writer() with { StoredStatus = new TaskStatus { State = TaskState.Orphaned } };
        rig.Worker.Apply(Assignments.Change(1, givenUp, Assignments.Writer(2)));
        await Eventually.True("a start that waits", () => !rig.Failed.IsEmpty);
        Assert.That(rig.Runtime.CountOf("start"), Is.EqualTo(1));

        stopped.SetResult();
        await Eventually.True("the end of the old container", () =>
            rig.Runners.Find(First)!.View.Observed is InspectResult.Present { Container.State: ContainerState.Exited });
        rig.Runners.Find(Assignments.Id(2))!.Retry();
        await rig.UntilAsync(2, TaskState.Running);
    }

    /// <summary>Older records have only the text, which must mean the same.</summary>
    private static void AssertDetails(TaskStatus status, TaskError expected)
    {
        Assert.That(status.StoredDetails, Is.EqualTo(expected));
        Assert.That(StoredMessages.DetailsOf(status), Is.EqualTo(expected));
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
