using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class AssignmentPacerTests
{
    private static readonly NodeId[] Nodes =
        [.. Enumerable.Range(0, AssignmentPacer.Burst).Select(number => new NodeId($"n{number}"))];

    private static readonly TimeSpan HalfSecond = TimeSpan.FromSeconds(0.5);

    [Test]
    public void After_a_burst_nodes_are_woken_in_order_at_the_limited_rate()
    {
        var (pacer, time) = AfterBurst();
        time.Advance(HalfSecond);
        Assert.That(pacer.TakeDue(out var isLimited), Is.EqualTo(Nodes[..(AssignmentPacer.MessagesPerSecond / 2)]));
        Assert.That(isLimited);
    }

    [Test]
    public void Each_node_is_woken_once_when_no_more_tasks_arrive()
    {
        var (pacer, time) = AfterBurst();
        Array.ForEach(Nodes, pacer.Add);
        time.Advance(AssignmentPacer.QuietPeriod);
        Assert.That(pacer.TakeDue(out var isLimited), Is.EqualTo(Nodes));
        Assert.That(isLimited, Is.False);
    }

    [Test]
    public void The_delay_is_bounded_while_tasks_keep_arriving()
    {
        var (pacer, time) = AfterBurst();
        time.Advance(AssignmentPacer.MaxDelay);
        pacer.Add(new NodeId("late"));
        Assert.That(pacer.TakeDue(out _), Is.EqualTo(Nodes));
    }

    [TestCase(TaskState.Running, false, ExpectedResult = true)]
    [TestCase(TaskState.Running, true, ExpectedResult = false)]
    [TestCase(TaskState.Shutdown, false, ExpectedResult = false)]
    public bool Only_a_new_task_that_replaces_none_is_paced(TaskState desired, bool replaces)
    {
        var plane = new ControlPlane();
        var service = plane.AddService("web", 0);
        var before = plane.State;
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new("t"), ServiceId = service, Revision = 1, NodeId = Nodes[0], Desired = desired,
            Status = new TaskStatus { State = TaskState.Assigned },
            Restart = replaces ? new RestartRecord { Replaces = new("old") } : null,
        }));
        var paced = new List<NodeId>();

        var urgent = AffectedNodes.Of(before, new StateChange(plane.State, [new(Table.Tasks, "t")]), paced.Add)!;

        Assert.That(urgent.Concat(paced), Is.EqualTo(Nodes[..1]));
        return paced.Count == 1;
    }

    /// <summary>The budget is used up, and every node waits.</summary>
    private static (AssignmentPacer Pacer, FakeTimeProvider Time) AfterBurst()
    {
        var time = new FakeTimeProvider();
        var pacer = new AssignmentPacer(time);
        Array.ForEach(Nodes, pacer.Add);
        Assert.That(pacer.TakeDue(out _), Is.EqualTo(Nodes), "a burst is not delayed");
        Array.ForEach(Nodes, pacer.Add);
        Assert.That(pacer.TakeDue(out _), Is.Empty);
        return (pacer, time);
    }
}
