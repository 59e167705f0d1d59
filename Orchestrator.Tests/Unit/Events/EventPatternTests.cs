using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Events;

public sealed class EventPatternTests
{
    [TestCase("task.failed", true)]
    [TestCase("task.*", true)]
    [TestCase("*.failed", true)]
    [TestCase("task", true)]
    [TestCase("*", true)]
    [TestCase("task.running", false)]
    [TestCase("service.*", false)]
    public void Type_and_action_must_both_match(string pattern, bool fits)
    {
        var failed = new ClusterEvent
        {
            Cursor = EventCursor.Start, At = DateTimeOffset.UnixEpoch, Type = "task", Action = "failed", Subject = "t",
        };
        Assert.That(EventPattern.Matches(pattern, failed), Is.EqualTo(fits));
        Assert.That(EventPattern.ProblemOf(pattern), Is.Null);
    }

    [TestCase("tsk.failed", "'tsk.failed': unknown event type 'tsk': expected one of cluster, node, network, secret, config, service, volume, task, namespace, certificate, "
        + "service-name, volume-move, backup-policy, backup, plugin, problem. Did you mean task?")]
    [TestCase("service.failed", "'service.failed': unknown action 'failed': expected one of create, update, remove, scale, scale-status")]
    [TestCase("task.faild", "'task.faild': unknown action 'faild': expected one of running, complete, shutdown, failed, rejected, "
        + "orphaned, preempt, hold, lost. Did you mean failed?")]
    public void A_pattern_that_can_never_match_is_explained(string pattern, string problem) =>
        Assert.That(EventPattern.ProblemOf(pattern), Is.EqualTo(problem));
}
