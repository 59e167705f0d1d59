using Orchestrator.Tests.Unit.Pods;
using static Orchestrator.Tests.Unit.Pods.PodScript;
using static Orchestrator.Tests.Unit.Tasks.InPlaceRestartTests;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class SuspendedTaskTests
{
    [Test]
    public async Task A_pod_resumes_with_its_network_and_without_its_init_containers()
    {
        var pod = Pod(Init("setup"), Sidecar("a"));
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, pod));
        await rig.SaysAsync("running init container setup (1 of 1)");
        rig.Runtime.Exit(Id, 0, "setup");
        await SuspendAsync(rig, pod);

        await rig.UntilAsync("it serves", () => rig.StatusOf(1)!.IsServing, step: 1);
        Assert.That(
            string.Join(',', rig.Runtime.CallsOf("start", "stop")),
            Is.EqualTo("start _pause,start setup,start a,start main,stop main,stop a,start a,start main"));
    }

    [Test]
    public async Task A_task_resumes_only_after_its_backup_has_ended_and_no_later_backup_counts_as_stopped()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await SuspendAsync(rig, Assignments.Of());
        var (restic, life) = (new TaskCompletionSource(), CancellationToken.None);
        var overlaps = false;
        rig.Runtime.OnStart = container =>
        {
            overlaps = !restic.Task.IsCompleted;
            return container;
        };
        var backup = rig.Runners.VolumeReads.RunAsync("data", SaveAsync, CancellationToken.None);

        await rig.UntilAsync("the backup is cancelled", () => life.IsCancellationRequested, step: 1);
        restic.SetResult();
        await backup;
        await rig.UntilAsync("it serves", () => rig.StatusOf(1)!.IsServing);
        Assert.That(overlaps, Is.False);
        Assert.That(
            () => rig.Runners.VolumeReads.RunAsync("data", SaveAsync, CancellationToken.None),
            Throws.TypeOf<IOException>());

        Task SaveAsync(CancellationToken ct)
        {
            life = ct;
            return restic.Task;
        }
    }

    private static async Task SuspendAsync(WorkerRig rig, Assignment task)
    {
        await rig.ReachAsync(TaskState.Running);
        rig.Worker.Apply(Assignments.Complete(2, task with { Suspension = Backup }));
        await rig.UntilAsync("it stops", () => Backup.PhaseIn(rig.StatusOf(1)!) == SuspensionPhase.Stopped, step: 0);
    }
}
