using Orchestrator.Client.Convergence;
using Orchestrator.Contracts;
using Orchestrator.Control.Services;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Sessions;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>The texts of released versions convert to fields, and with the fields, any text gives the same decision.</summary>
internal sealed class ReleasedTextTests
{
    private const string Reworded = "other words";

    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;

    [TestCase("left", NodeConditions.Left)]
    [TestCase("left; it has stopped its exclusive tasks", NodeConditions.Left | NodeConditions.Fenced)]
    [TestCase("heartbeat failure", NodeConditions.None)]
    [TestCase("heartbeat failure; it has stopped its exclusive tasks", NodeConditions.Fenced)]
    [TestCase("heartbeat failure; its daemon has stopped", NodeConditions.NoDaemon)]
    public void A_node_status(string released, NodeConditions expected)
    {
        var ready = new Node { Id = new NodeId("one"), Status = new() { State = NodeState.Ready } };
        var down = expected.HasFlag(NodeConditions.Left)
            ? NodeChanges.Left(ready, hasExclusiveTasks: false, Now)!
            : NodeChanges.Lost(ready, expected.HasFlag(NodeConditions.NoDaemon), Now)!;
        if (expected.HasFlag(NodeConditions.Fenced))
            down = down with { Status = down.Status.AsFenced() };
        var old = down with { Status = down.Status with { StoredConditions = null } };

        Assert.That((old.Status.Message, old.Status.Conditions), Is.EqualTo((released, expected)));
        var status = down.Status with { Message = Reworded };
        Assert.That(
            (status.HasLeft, status.IsFenced, status.HasNoDaemon),
            Is.EqualTo((expected.HasFlag(NodeConditions.Left), expected.HasFlag(NodeConditions.Fenced), expected.HasFlag(NodeConditions.NoDaemon))));
    }

    [TestCase(TaskState.Failed, "ended by a shutdown of the host", TaskErrorKind.HostEvent)]
    [TestCase(TaskState.Failed, "ended by a shutdown of the engine", TaskErrorKind.EngineEvent)]
    [TestCase(TaskState.Failed, "the container ended while the engine was unavailable", TaskErrorKind.EngineEvent)]
    [TestCase(TaskState.Failed, "task: non-zero exit (unknown): the exit code was lost: the host was rebooted", TaskErrorKind.HostEvent)]
    [TestCase(TaskState.Failed, "the task's secrets and configs were lost because the host restarted after it was prepared", TaskErrorKind.HostEvent)]
    [TestCase(TaskState.Failed, "init container a ended by a shutdown of the engine", TaskErrorKind.EngineEvent, "a")]
    [TestCase(TaskState.Failed, "init container a failed: exit code 1: ended by a shutdown of the host", TaskErrorKind.Other, "a")]
    [TestCase(TaskState.Failed, "task: non-zero exit (143)", TaskErrorKind.Other)]
    [TestCase(TaskState.Failed, "task: non-zero exit (137): out of memory", TaskErrorKind.Other, "", true)]
    [TestCase(TaskState.Failed, "task: non-zero exit (1): one of its processes was killed for lack of memory", TaskErrorKind.Other, "", true)]
    [TestCase(TaskState.Running, "restarting: task: non-zero exit (1)", TaskErrorKind.Restarting)]
    [TestCase(TaskState.Running, "not ready: status 500", TaskErrorKind.NotReady)]
    [TestCase(TaskState.Running, "not ready: sidecar a is restarting: exit code 1", TaskErrorKind.NotReady, "a")]
    [TestCase(TaskState.Starting, "sidecar a: status 500", TaskErrorKind.NotReady, "a")]
    [TestCase(TaskState.Running, "not ready: sidecar a is starting", TaskErrorKind.Other, "a")]
    [TestCase(TaskState.Running, "not ready: waiting for the health check", TaskErrorKind.Other)]
    [TestCase(TaskState.Running, "not ready: starting again", TaskErrorKind.Other)]
    public void A_task_error(TaskState state, string released, TaskErrorKind kind, string container = "", bool isOutOfMemory = false)
    {
        var old = new TaskStatus { State = state, Error = released, Containers = [new() { Name = "a" }] };
        var details = new TaskError { Kind = kind, Container = container, IsOutOfMemory = isOutOfMemory };

        Assert.That(old.Details, Is.EqualTo(details));
        Assert.That(Decisions(old.WithError(Reworded, details)), Is.EqualTo(Decisions(old)));
        Assert.That(Decisions(old.WithError(released)), Is.EqualTo(Decisions(old.WithError(Reworded))), "fields override the text");

        static object Decisions(TaskStatus status)
        {
            var task = TaskWith(status);
            return (TaskExits.CountsAsFailure(task), FailureCauses.IsDegraded(task), FailureCauses.ContainerOf(task), status.Details.IsOutOfMemory);
        }
    }

    [Test]
    public void A_refused_host_path()
    {
        var refusal = new RuntimeException(RuntimeFailure.Rejected, "bind source path does not exist: /srv/pg/wal");
        var path = EngineFailures.RejectedPath(refusal, [Bind("/srv/pg"), Bind("/srv/pg/wal/"), Bind("/srv/web")]);
        var old = new TaskStatus { Error = refusal.Message };

        Assert.That(path, Is.EqualTo("/srv/pg/wal"));
        foreach (var status in new[] { old, old.WithError(Reworded, new() { HostPath = path! }) })
            Assert.That((status.CannotMount("/srv/pg"), status.CannotMount("/srv/web")), Is.EqualTo((true, false)));
        Assert.That(old.WithError(refusal.Message).CannotMount("/srv/pg"), Is.False);

        static Mount Bind(string source) => new() { Type = MountType.Bind, Source = source, Target = "/data" };
    }

    [TestCase("checking that the task keeps running before it receives requests", MinReadyKind.Node)]
    [TestCase("the leader checks that the task listens and keeps running", MinReadyKind.Leader)]
    [TestCase("starting", MinReadyKind.None)]
    public void A_min_ready_period(string released, MinReadyKind holder)
    {
        var old = new TaskStatus { State = TaskState.Starting, Message = released };
        foreach (var status in new[] { old, old with { Message = Reworded, StoredMinReady = holder } })
            Assert.That(status.MinReady, Is.EqualTo(holder));
    }

    [TestCase("manually requested rollback", UpdateReason.Requested)]
    [TestCase("canary analysis: waiting for x (failed requests: canary 0 of 1)", UpdateReason.CanaryAnalysis, "waiting for x")]
    [TestCase("canary promoted: it received no requests", UpdateReason.CanaryPromoted)]
    [TestCase("update completed: canary promoted: it received no requests", UpdateReason.CanaryPromoted)]
    [TestCase("update completed, but was not verified: the namespace's quota allows no task", UpdateReason.Unverified)]
    [TestCase("update in progress", UpdateReason.None)]
    public void An_update_status(string released, UpdateReason reason, string wait = "")
    {
        var old = new UpdateStatus { Message = released };
        Assert.That((old.StoredReason, old.Reason, StoredMessages.WaitOf(old)), Is.EqualTo((UpdateReason.None, reason, wait)));
        Assert.That(old.WithMessage(Reworded, reason).Reason, Is.EqualTo(reason));
    }

    [TestCase(UpdateStatusDto.Held, "True False False")]
    [TestCase(UpdateStatusDto.CanaryAnalysis, "False True False")]
    [TestCase(UpdateStatusDto.CanaryPromoted, "False True False")]
    [TestCase(UpdateStatusDto.Unverified, "False False True")]
    [TestCase(null, "False False False")]
    public void An_update_in_the_client(string? code, string expected)
    {
        var seen = ServiceObserver.Combine(new ServiceDto { UpdateStatus = new() { Message = Reworded, Code = code } }, [], []);
        Assert.That($"{seen.WaitsForJob} {seen.IsAnalyzed} {seen.IsUnverified}", Is.EqualTo(expected));
    }

    [Test]
    public void Unapplied_uploads()
    {
        const string notice = "the uploaded files were not applied to /data, because a task has written data there";
        Assert.That(StoredMessages.HasUnappliedUploads(new() { Notice = notice }), Is.True);
    }

    private static ServiceTask TaskWith(TaskStatus status) => new() { Id = new TaskId("t"), ServiceId = new ServiceId("s"), Status = status };
}
