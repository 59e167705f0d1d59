using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

[TestFixture]
internal sealed class StatusOutboxTests
{
    private readonly FakeTimeProvider _clock = new();

    [Test]
    public void Updates_are_coalesced_per_task_while_a_report_is_unacknowledged()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Ready);
        Assert.That(Content(outbox.Take()), Is.EqualTo("#1: 1=ready"));

        Put(outbox, 1, TaskState.Starting);
        Put(outbox, 2, TaskState.Preparing);
        Put(outbox, 1, TaskState.Running);
        Assert.That(outbox.Take(), Is.Null, "the first is not acknowledged");
        outbox.Acknowledge(1);

        Assert.That(Content(outbox.Take()), Is.EqualTo("#2: 1=running 2=preparing"));
    }

    [Test]
    public void Unacknowledged_updates_are_resent_in_the_next_session_unless_superseded()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Running);
        Put(outbox, 2, TaskState.Running);
        outbox.Take();
        Put(outbox, 2, TaskState.Failed);

        outbox.Restart();

        Assert.That(Content(outbox.Take()), Is.EqualTo("#1: 1=running 2=failed"));
    }

    [Test]
    public void An_old_receipt_acknowledges_nothing()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Running);
        outbox.Take();
        outbox.Acknowledge(1);
        Put(outbox, 1, TaskState.Failed);
        outbox.Take();

        outbox.Acknowledge(1);
        Put(outbox, 2, TaskState.Running);

        Assert.That(outbox.Take(), Is.Null);
    }

    [Test]
    public void A_report_has_a_limit_and_the_rest_follows()
    {
        var outbox = new StatusOutbox(_clock);
        for (var task = 0; task < StatusOutbox.MaxStatusesPerReport + 5; task++)
            Put(outbox, task, TaskState.Running);

        Assert.That(outbox.Take()!.Updates, Has.Length.EqualTo(StatusOutbox.MaxStatusesPerReport));
        outbox.Acknowledge(1);
        Assert.That(outbox.Take()!.Updates, Has.Length.EqualTo(5));
    }

    [Test]
    public void A_transient_state_is_reported_only_after_a_delay()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Preparing);
        Assert.That(outbox.Take(), Is.Null);
        Assert.That(outbox.DueIn(), Is.EqualTo(StatusOutbox.TransientDelay));

        _clock.Advance(StatusOutbox.TransientDelay / 2);
        Put(outbox, 1, TaskState.Starting);
        Assert.That(outbox.Take(), Is.Null, "the new state does not extend the wait, nor end it");
        _clock.Advance(StatusOutbox.TransientDelay / 2);

        Assert.That(Content(outbox.Take()), Is.EqualTo("#1: 1=starting"));
        Assert.That(outbox.DueIn(), Is.Null);
    }

    [Test]
    public void A_non_transient_state_flushes_pending_transient_states()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Preparing);
        Put(outbox, 2, TaskState.Running);

        Assert.That(Content(outbox.Take()), Is.EqualTo("#1: 1=preparing 2=running"));
    }

    [Test]
    public void A_forgotten_task_is_not_reported()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Running);
        outbox.Remove(Assignments.Id(1));

        Assert.That(outbox.Take(), Is.Null);
    }

    [Test]
    public void A_confirmation_awaits_only_the_statuses_that_were_queued_at_its_request()
    {
        var outbox = new StatusOutbox(_clock);
        Put(outbox, 1, TaskState.Running);
        _ = outbox.Take();
        Put(outbox, 1, TaskState.Failed);
        outbox.RequestConfirmation();
        outbox.Acknowledge(1);
        Assert.That(Content(outbox.Take()), Is.EqualTo("#2: 1=failed"));
        Put(outbox, 2, TaskState.Running);
        Assert.That(outbox.TakeConfirmation(), Is.Null);
        outbox.Acknowledge(2);
        Assert.That((outbox.TakeConfirmation() is null, outbox.TakeConfirmation() is null), Is.EqualTo((false, true)));
    }

    private static void Put(StatusOutbox outbox, int task, TaskState state) =>
        outbox.Put(Assignments.Id(task), new TaskStatus { State = state });

    private static string Content(AgentStatusReport? report) => $"#{report!.Number}: " + string.Join(' ', report.Updates
        .OrderBy(update => update.TaskId.Value, StringComparer.Ordinal)
        .Select(update => $"{update.TaskId.Value.TrimStart("task0".ToCharArray())}={update.Status.State.Name()}"));
}
