using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using static Orchestrator.Tests.Unit.Pods.PodScript;

namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>When a task reports that one of its processes was killed for lack of memory.</summary>
internal sealed class KillReportTests
{
    [TestCase("", false)]
    [TestCase("a", false)]
    [TestCase("a", true)]
    public async Task Each_kill_in_a_pod_is_reported_with_its_own_time(string container, bool exits)
    {
        await using var rig = await RunPodAsync();
        for (var kill = 0; kill < (exits ? 1 : 2); kill++)
        {
            rig.Clock.Advance(TimeSpan.FromHours(2));
            var at = rig.Clock.GetUtcNow();
            rig.Runtime.Change(Id, seen => exits
                ? seen with { OutOfMemory = true, State = ContainerState.Exited, ExitCode = 137, FinishedAt = at }
                : seen with { OutOfMemory = true, OutOfMemoryAt = at }, container);
            await rig.UntilAsync("the report of the kill", () => rig.StatusOf(1)!.OutOfMemoryAt == at);
        }
    }

    [Test]
    public async Task A_job_that_succeeds_reports_its_killed_child()
    {
        await using var rig = await RunPodAsync();
        rig.Runtime.Change(Id, seen => seen with { OutOfMemory = true, State = ContainerState.Exited, ExitCode = 0 });
        await rig.ReachAsync(TaskState.Complete);
        Assert.That(rig.StatusOf(1)!.OutOfMemoryAt, Is.Not.Null);
    }

    [TestCase(59, 0)]
    [TestCase(60, 60)]
    [TestCase(null, 0)]
    public void A_further_kill_is_reported_at_most_once_a_minute(int? killedAfter, int expected)
    {
        var first = DateTimeOffset.UnixEpoch;
        var seen = new ContainerObservation("c1", Id, ContainerState.Running)
        {
            OutOfMemory = true, OutOfMemoryAt = killedAfter is { } seconds ? first.AddSeconds(seconds) : null,
        };
        Assert.That(KillTimes.Latest(first, [seen], first.AddHours(5)), Is.EqualTo(first.AddSeconds(expected)));
    }

    private static async Task<WorkerRig> RunPodAsync()
    {
        var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Pod(Sidecar("a"))));
        await rig.ReachAsync(TaskState.Running);
        return rig;
    }
}
