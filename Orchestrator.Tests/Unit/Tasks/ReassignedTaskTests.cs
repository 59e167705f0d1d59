namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>A restored cluster state can have a running task as unscheduled. Its node begins to remove it, and then the
/// scheduler assigns it to that node again.</summary>
internal sealed class ReassignedTaskTests
{
    [Test, CancelAfter(120_000)]
    public async Task A_task_that_is_assigned_again_during_its_removal_neither_serves_nor_fails(
        [Values("stop", "remove", "release")] string step, CancellationToken ct)
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Of()));
        await rig.UntilAsync(1, TaskState.Running);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        rig.Runtime.Before = PauseAsync;
        rig.Network.BeforeRelease = token => PauseAsync("release", token);

        rig.Worker.Apply(Assignments.Complete(2));
        await reached.Task.WaitAsync(ct);
        rig.Worker.Apply(Assignments.Complete(3, Assignments.Of()));
        var meanwhile = rig.Records.Single().Status;
        resumed.SetResult();

        // The managers replace an orphaned task, and count it neither as a crash nor against an update.
        await rig.UntilAsync(1, TaskState.Orphaned);
        Assert.That(meanwhile.IsServing, Is.False, "another member of its group could be stopped");
        rig.Worker.Apply(Assignments.Complete(4));
        await rig.UntilForgottenAsync(1);

        Task PauseAsync(string call, CancellationToken token)
        {
            if (!call.StartsWith(step, StringComparison.Ordinal))
                return Task.CompletedTask;
            reached.TrySetResult();
            return resumed.Task.WaitAsync(token);
        }
    }

    [Test]
    public void A_task_that_had_ended_keeps_its_status_when_it_is_assigned_again()
    {
        var story = new TaskStory();
        story.Run();
        story.Want(TaskState.Shutdown);
        var ended = story.Status;
        story.Drop();

        story.Want(TaskState.Running);

        Assert.That(story.Status, Is.EqualTo(ended));
    }
}
