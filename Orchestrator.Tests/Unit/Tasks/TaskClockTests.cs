using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

public sealed class TaskClockTests
{
    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Test]
    public void A_retry_runs_now_if_a_clock_change_moved_it_far_ahead()
    {
        var task = TaskRecord.New(Assignments.Of()) with
        {
            Status = new TaskStatus { State = TaskState.Preparing }, RetryAt = Now.AddHours(1),
        };
        Assert.That(TaskStepper.Next(task, InspectResult.Absent, Now), Is.InstanceOf<Step.Prepare>());
        Assert.That(
            TaskStepper.Next(task with { RetryAt = Now.AddSeconds(8) }, InspectResult.Absent, Now),
            Is.InstanceOf<Step.Wait>());
    }

    [Test]
    public async Task A_timeout_may_exceed_the_maximum_timer_duration()
    {
        var answer = await Timed.RunAsync(
            _ => Task.FromResult(7), TimeSpan.FromDays(1000), TimeProvider.System, CancellationToken.None);
        Assert.That(answer, Is.EqualTo(7));
    }
}
