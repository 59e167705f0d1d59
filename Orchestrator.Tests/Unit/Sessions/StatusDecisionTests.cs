using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class StatusDecisionTests
{
    private static readonly NodeId Here = new("here");
    private static readonly TaskId Id = new("t");

    private ControlPlane plane = null!;

    [SetUp]
    public void SetUp()
    {
        plane = new ControlPlane();
        plane.AddNode("here");
        var service = plane.AddService("web", 0);
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = Id, ServiceId = service, Revision = 1, NodeId = Here,
            Status = new TaskStatus { State = TaskState.Preparing, Timestamp = plane.Now },
        }));
    }

    [TestCase(TaskState.Preparing, TaskState.Ready, true)]
    [TestCase(TaskState.Preparing, TaskState.Failed, true)]
    [TestCase(TaskState.Running, TaskState.Preparing, false)]
    [TestCase(TaskState.Running, TaskState.Complete, true)]
    [TestCase(TaskState.Complete, TaskState.Failed, false)]
    [TestCase(TaskState.Failed, TaskState.Failed, false)]
    [TestCase(TaskState.Orphaned, TaskState.Running, false)]
    [TestCase(TaskState.Pending, TaskState.Running, false)]
    [TestCase(TaskState.Preparing, TaskState.Remove, false)]
    [TestCase(TaskState.Running, TaskState.Orphaned, true)]
    [TestCase(TaskState.Assigned, TaskState.Assigned, false)]
    [TestCase(TaskState.Preparing, (TaskState)600, false)]
    public void Observed_state_only_advances_and_agents_report_only_allowed_states(TaskState known, TaskState report, bool counts)
    {
        Known(known);
        var changes = Decide(Report(report, "news"));
        Assert.That(changes, Has.Length.EqualTo(counts ? 1 : 0));
        if (counts)
            Assert.That(((ServiceTask)changes[0].Value!).Status.State, Is.EqualTo(report));
    }

    [Test]
    public void A_restart_of_a_sidecar_is_stored_while_the_task_runs_and_only_once()
    {
        var report = Report(TaskState.Running, "up");
        plane.Apply(Decide(report).Single());
        var status = report.Update.Status with { Containers = [new PodContainerStatus { Name = "a", Restarts = 1 }] };
        report = report with { Update = report.Update with { Status = status } };
        plane.Apply(Decide(report).Single());
        Assert.That(plane.State.Task(Id)!.Status.Containers.Single().Restarts, Is.EqualTo(1));
        Assert.That(Decide(report), Is.Empty);
    }

    [Test]
    public void A_notice_is_kept()
    {
        var report = Report(TaskState.Running, "up");
        var changes = Decide(report with { Update = report.Update with { Status = report.Update.Status with { Notice = "local image" } } });
        Assert.That(((ServiceTask)changes.Single().Value!).Status.Notice, Is.EqualTo("local image"));
    }

    [Test]
    public void A_duplicate_status_changes_nothing()
    {
        var report = Report(TaskState.Running, "up");
        plane.Apply(Decide(report).Single());
        Assert.That(Decide(report), Is.Empty);
    }

    [Test]
    public void Within_a_state_only_a_newer_status_is_stored()
    {
        Assert.That(Decide(Report(TaskState.Preparing, "pulling")), Has.Length.EqualTo(1));
        var old = new TaskStatus
        {
            State = TaskState.Preparing, Message = "older", Timestamp = plane.Now.AddSeconds(-1),
        };
        Assert.That(Decide(new ReportedStatus(Here, new TaskStatusUpdate { TaskId = Id, Status = old })), Is.Empty);
    }

    [Test]
    public void Only_the_most_advanced_status_of_a_task_is_written()
    {
        var changes = Decide(
            Report(TaskState.Ready, "a"), Report(TaskState.Running, "b"), Report(TaskState.Starting, "c"));
        var task = (ServiceTask)changes.Single().Value!;
        Assert.That((task.Status.State, task.Status.Message), Is.EqualTo((TaskState.Running, "b")));
        Assert.That(changes.Single().BaseVersion, Is.EqualTo(plane.State.Task(Id)!.Meta.Version));
    }

    [Test]
    public void Reports_from_another_node_or_for_unknown_tasks_are_ignored()
    {
        var update = Report(TaskState.Running, "").Update;
        Assert.That(Decide(new ReportedStatus(new NodeId("elsewhere"), update)), Is.Empty);
        Assert.That(Decide(new ReportedStatus(Here, update with { TaskId = new TaskId("gone") })), Is.Empty);
        Assert.That(Decide(new ReportedStatus(Here, update with { TaskId = default })), Is.Empty);
    }

    [Test]
    public void Long_status_messages_are_truncated()
    {
        var task = (ServiceTask)Decide(Report(TaskState.Running, new string('x', 100_000))).Single().Value!;
        Assert.That(task.Status.Message, Has.Length.EqualTo(2048));
    }

    private ImmutableArray<Change> Decide(params ReportedStatus[] reports) =>
        StatusDecision.Decide(plane.State, reports, plane.Now);

    private void Known(TaskState state) => plane.Apply(Change.Update(plane.State.Task(Id)! with
    {
        Status = new TaskStatus { State = state, Timestamp = plane.Now },
    }));

    private ReportedStatus Report(TaskState state, string message) => new(Here, new TaskStatusUpdate
    {
        TaskId = Id, Status = new TaskStatus { State = state, Message = message, Timestamp = plane.Now.AddSeconds(1) },
    });
}
