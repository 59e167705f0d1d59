using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

internal sealed class InPlaceRestartTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static Suspension Backup { get; } = new()
    {
        Number = 1, Reason = "volume data is being backed up", Limit = 15 * Second, Volumes = ["data"],
    };

    [Test]
    public void A_suspended_task_resumes_at_its_limit_without_a_manager([Values] bool restartsDaemon)
    {
        var story = Suspended();
        story.After(10 * Second);
        if (restartsDaemon)
            RestartDaemon(story);
        story.After(4 * Second);
        Assert.That(story.Container!.State, Is.EqualTo(ContainerState.Exited));
        Assert.That(story.Status.Error, Is.EqualTo("stopped: volume data is being backed up"));

        story.After(Second);
        Assert.That(story.Container.State, Is.EqualTo(ContainerState.Running));
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_kill_at_the_end_of_the_grace_period_outlasts_the_suspension([Values(0, 137)] int exitCode)
    {
        var story = Suspended();
        story.RunWith(story.Container! with { ExitCode = exitCode });
        story.After(Backup.Limit);
        Assert.That((story.Status.IsServing, story.Status.Suspension!.WasKilled), Is.EqualTo((true, exitCode == 137)));
    }

    [Test]
    public void A_child_process_that_is_killed_for_memory_is_reported()
    {
        var story = Suspended();
        story.After(Backup.Limit);
        story.RunWith(story.Container! with { OutOfMemory = true });
        Assert.That((story.Status.IsServing, story.Status.OutOfMemoryAt.HasValue), Is.EqualTo((true, true)));
    }

    [Test]
    public void A_renewal_extends_a_suspension_but_does_not_repeat_it()
    {
        var story = Suspended();
        Suspend(story, Backup with { Limit = 20 * Second });
        story.After(19 * Second);
        Assert.That(story.Container!.State, Is.EqualTo(ContainerState.Exited));
        story.After(Second);
        Assert.That(Suspend(story, Backup with { Limit = 60 * Second }), Is.Empty);

        story.Want(TaskState.Shutdown);
        Assert.That(Backup.PhaseIn(story.Status), Is.EqualTo(SuspensionPhase.Resumed));
    }

    [Test]
    public void A_suspended_task_that_is_shut_down_never_resumes()
    {
        var story = Suspended();
        story.Want(TaskState.Shutdown);
        Assert.That(story.After(60 * Second), Is.Empty);
        Assert.That(Backup.PhaseIn(story.Status), Is.EqualTo(SuspensionPhase.Stopped));
    }

    [Test]
    public void A_container_that_is_started_by_hand_ends_the_suspension()
    {
        var story = Suspended();
        story.RunWith(story.Container! with { State = ContainerState.Running, Pid = 8 });
        Assert.That(Backup.PhaseIn(story.Status), Is.EqualTo(SuspensionPhase.Resumed));
    }

    [Test]
    public void An_exclusive_task_resumes_only_when_a_manager_says_so()
    {
        var story = Suspended(Assignments.Of() with { ServiceLabels = Tests.Unit.Pods.PodScript.Options("exclusive=true") });
        story.After(60 * Second);
        Assert.That(story.Container!.State, Is.EqualTo(ContainerState.Exited));
        Suspend(story, null);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_resumed_task_serves_only_after_its_health_check()
    {
        var story = Suspended();
        story.OnStart = container => container with { Health = ContainerHealth.Starting };
        Suspend(story, null);
        Assert.That(story.Status.Error, Is.EqualTo("not ready: waiting for the health check"));
        Assert.That(story.Status.CurrentState, Is.EqualTo(TaskState.Starting));
        story.RunWith(story.Container! with { Health = ContainerHealth.Healthy });
        Assert.That((story.Status.IsServing, story.Status.CurrentState), Is.EqualTo((true, TaskState.Running)));
    }

    [TestCase(false, "restarting: task: non-zero exit (3)")]
    [TestCase(true, "restarting: liveness probe failed: timeout")]
    public void A_failed_container_restarts_within_its_task(bool failsProbe, string error)
    {
        var story = new TaskStory(Assignments.Of() with { InPlaceRestart = new() });
        story.Run();
        if (failsProbe)
            story.View = story.View with { Task = story.View.Task with { LivenessError = "timeout" } };
        story.RunWith(failsProbe ? story.Container : Exited(story, 3));
        Assert.That(story.Status.Error, Is.EqualTo(error));

        story.After(2 * Second);
        Assert.That((story.Status.IsServing, story.Status.Restarts), Is.EqualTo((true, 1)));
    }

    [TestCase(0, TaskState.Complete)]
    [TestCase(1, TaskState.Failed)]
    public void A_job_restarts_until_it_succeeds_or_reaches_its_limit(int secondCode, TaskState end)
    {
        var story = new TaskStory(Assignments.Of() with
        {
            InPlaceRestart = new() { Condition = RestartCondition.OnFailure, MaxAttempts = secondCode == 0 ? 5u : 1u },
        });
        story.Run();
        story.RunWith(Exited(story, 1));
        story.After(2 * Second);
        story.RunWith(Exited(story, secondCode));
        Assert.That((story.Status.State, story.Status.Restarts), Is.EqualTo((end, 1)));
    }

    private static ContainerObservation Exited(TaskStory story, int code) =>
        story.Container! with { State = ContainerState.Exited, ExitCode = code, Pid = 0 };

    private static TaskStory Suspended(Assignment? task = null)
    {
        var story = new TaskStory(task);
        story.Run();
        Suspend(story, Backup);
        Assert.That(Backup.PhaseIn(story.Status), Is.EqualTo(SuspensionPhase.Stopped));
        return story;
    }

    private static string Suspend(TaskStory story, Suspension? suspension)
    {
        var task = story.View.Task;
        story.View = story.View with { Task = task.Merge(task.Assignment with { Suspension = suspension }) };
        return story.Run();
    }

    private static void RestartDaemon(TaskStory story)
    {
        var saved = RecordSerializer.Deserialize<TaskRecord>(RecordSerializer.Serialize(story.View.Task));
        story.View = TaskProgress.Initial(saved.AfterRestart(), [story.Container!], isFresh: true);
    }
}
