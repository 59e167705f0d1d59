using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Engines;

internal sealed class EngineOutageTests
{
    private static readonly EngineOutage Stopped = new(EngineOutage.Grace, IsStopped: true);
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;

    [TestCase(TaskState.Running, TaskState.Running, false, null)]
    [TestCase(TaskState.Running, TaskState.Shutdown, false, null)]
    [TestCase(TaskState.Running, TaskState.Running, true, TaskState.Failed)]
    [TestCase(TaskState.Running, TaskState.Shutdown, true, TaskState.Shutdown)]
    [TestCase(TaskState.Preparing, TaskState.Running, false, TaskState.Orphaned)]
    [TestCase(TaskState.Starting, TaskState.Running, true, TaskState.Orphaned)]
    [TestCase(TaskState.Complete, TaskState.Running, true, null)]
    public void Only_tasks_without_processes_end(TaskState state, TaskState desired, bool isDead, TaskState? expected) =>
        Assert.That(Stopped.StatusOf(Writer(state, desired), isDead, Now)?.State, Is.EqualTo(expected));

    [Test]
    public void During_the_grace_period_a_dead_task_only_leaves_the_load_balancer()
    {
        var status = (Stopped with { Duration = TimeSpan.Zero }).StatusOf(Writer(TaskState.Running), isDead: true, Now)!;
        Assert.That((status.State, status.IsServing), Is.EqualTo((TaskState.Running, false)));
    }

    [Test]
    public void A_writer_that_a_hung_engine_may_still_start_is_not_replaced() =>
        Assert.That((Stopped with { IsStopped = false }).StatusOf(Writer(TaskState.Starting), isDead: true, Now), Is.Null);

    private static TaskRecord Writer(TaskState state, TaskState desired = TaskState.Running) => new()
    {
        Assignment = Assignments.Writer() with { Desired = desired },
        Status = new TaskStatus { State = state },
        ContainerId = state >= TaskState.Ready ? "container" : "",
    };
}
