using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Leader.Traffic;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Traffic;

/// <summary>The analysis with the real reconciler, second by second. The nodes' counters are scripted.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CanaryLoopTests
{
    private readonly ControlPlane _plane = new();
    private readonly Dictionary<ulong, AttemptTally> _counters = [];
    private readonly ScriptedNodes _nodes;
    private readonly CanaryLoop _loop;
    private ServiceId _web;
    private DateTimeOffset _epoch;
    private bool _isNodeLost;

    public CanaryLoopTests()
    {
        _plane.AddNode("a", ScriptedNodes.WithProxy);
        _nodes = new ScriptedNodes((_, _, stream) => _isNodeLost
            ? throw new NodeStreamException(DialBackOutcome.Sent)
            : ScriptedNodes.SendAsync(stream, new NodeTraffic
            {
                Epoch = _epoch,
                Attempts = [.. _counters.Select(row => new AttemptCounters { Service = _web, Revision = row.Key, Attempts = row.Value.Attempts, Failures = row.Value.Failures })],
            }));
        _loop = new(_plane.Store, new PlaneProposer(_plane), _nodes, new PlaneClock(_plane), NullLogger.Instance);
    }

    private Service Web => _plane.State.Service(_web)!;

    private string Status => $"{Web.UpdateStatus!.State}: {Web.UpdateStatus.Message}";

    private string Images => string.Join(' ', _plane.Running(_web).Select(task => _plane.State.SpecOf(task).Template.Container.Image).Order());

    [Test]
    public async Task A_good_canary_is_promoted_after_the_period_and_gets_its_share_only_until_then()
    {
        Start(replicas: 3);
        await RunAsync(34, new(10, 0), new(90, 0));
        Assert.That(Status, Does.StartWith("Updating: canary analysis: waiting for the end of the analysis period of 30s ("));
        Assert.That((Images, CanarySplit.Of(_plane.State, Web)), Is.EqualTo(("app:1 app:1 app:2", new TrafficSplit { Revision = 2, Percent = 10 })));
        await RunAsync(2, new(10, 0), new(90, 0));
        Assert.That(CanarySplit.Of(_plane.State, Web), Is.Null);
        await RunAsync(10);
        Assert.That(Status, Is.EqualTo("Completed: update completed: canary promoted: its error rate is at most 1 percentage point "
            + "above the old revision's (failed requests: canary 0 of 300, old revision 0 of 2700)"));
        Assert.That(Images, Is.EqualTo("app:2 app:2 app:2"));
    }

    [Test]
    public async Task A_bad_canary_is_rolled_back_early_and_a_single_old_task_is_never_stopped()
    {
        Start(replicas: 1);
        var old = _plane.Running(_web).Single(task => task.Revision == 1).Id;
        await RunAsync(4, new(10, 3), new(90, 0));
        Assert.That(Images, Is.EqualTo("app:1 app:2"));
        await RunAsync(6, new(10, 3), new(90, 0));
        Assert.That(Status, Does.StartWith("RollbackCompleted: rollback completed: canary rolled back: its error rate exceeds")
            .And.Contain("canary 9 of 30 = 30%"));
        Assert.That((_plane.Running(_web).Single().Id, CanarySplit.Of(_plane.State, Web)), Is.EqualTo((old, (TrafficSplit?)null)));
    }

    [Test]
    public async Task The_decision_is_an_event_with_its_numbers()
    {
        Start(replicas: 2);
        await RunAsync(10, new(10, 10), new(90, 0));
        Assert.That(_plane.State.Events.After(EventCursor.Start).Select(one => one.Attributes.GetValueOrDefault("message", "")),
            Has.One.StartsWith("canary rolled back: ").And.Some.Contains("canary 30 of 30 = 100%, old revision 0 of 270"));
    }

    [TestCase(0, "its error rate exceeds")]
    [TestCase(30, "its last 5 requests failed")]
    public async Task A_canary_that_fails_every_trial_request_is_rolled_back_within_twenty_seconds(int healthySeconds, string reason)
    {
        Start(replicas: 2);
        await RunAsync(healthySeconds, new(1000, 0), new(9000, 0));
        for (var trial = 0; trial < 10; trial++)
        {
            await RunAsync(1, new(1, 1), new(90, 0));
            await RunAsync(1, default, new(90, 0));
        }
        Assert.That(Status, Does.Contain($"canary rolled back: {reason}"));
    }

    [Test]
    public async Task A_brief_shared_outage_that_ejects_the_canary_does_not_roll_it_back()
    {
        Start(replicas: 2);
        await RunAsync(5, new(100, 0), new(900, 0));
        await RunAsync(1, new(5, 5), new(900, 10));
        await RunAsync(2, default, new(1000, 0));
        await RunAsync(40, new(100, 0), new(900, 0));
        Assert.That(Status, Does.Contain("canary promoted"));
    }

    [Test]
    public async Task Both_revisions_are_counted_only_while_a_canary_is_ready()
    {
        Start(replicas: 2, spec => spec with { Template = spec.Template with { Restart = new RestartPolicy { Delay = TimeSpan.FromSeconds(20) } } });
        await RunAsync(15, new(10, 0), new(90, 0));
        Crash(revision: 2);
        await RunAsync(25, new(1, 1), new(90, 90));
        await RunAsync(30, new(10, 0), new(90, 0));
        Assert.That(Status, Does.Contain("canary promoted").And.EndWith("canary 0 of 400, old revision 0 of 3600)"));
    }

    [Test]
    public async Task A_canary_that_crashes_twice_is_rolled_back_and_a_move_is_no_crash()
    {
        Start(replicas: 2);
        await RunAsync(20, new(10, 0), new(90, 0));
        Crash(revision: 2);
        await RunAsync(20, new(10, 0), new(90, 0));
        _plane.AddNode("b");
        _plane.ChangeNode("a", Drained);
        await RunAsync(20, new(10, 0), new(90, 0));
        Assert.That(Status, Does.StartWith("Updating: canary analysis: "));
        Crash(revision: 2);
        await RunAsync(1);
        Assert.That(Status, Does.Contain("canary rolled back: its tasks crashed 2 times"));
    }

    [Test]
    public async Task After_a_late_restart_the_numbers_decide_at_the_deadline()
    {
        Start(replicas: 2, spec => spec with { Labels = spec.Labels.Add(ServiceOptions.UpdateDeadline.Label, "20s") });
        await RunAsync(30, new(10, 0), new(90, 0));
        Crash(revision: 2);
        await RunAsync(22, new(10, 0), new(90, 0));
        Assert.That(Status, Does.Contain("canary promoted: its error rate is at most"));
    }

    [Test]
    public async Task Tasks_are_restarted_and_moved_with_their_revision_during_the_analysis(
        [Values(1, 3)] int replicas, [Values("crash", "drain", "loss")] string cause)
    {
        Start(replicas);
        await RunAsync(10);
        var (images, old) = (Images, _plane.Running(_web).First(task => task.Revision == 1).Id);
        _plane.AddNode("b");
        if (cause == "crash")
            Crash(revision: 1);
        else if (cause == "drain")
            _plane.ChangeNode("a", Drained);
        else
            _plane.SetNodeState("a", NodeState.Down);
        await RunAsync(15);
        Assert.That((Web.UpdateStatus!.State, Images), Is.EqualTo((UpdateState.Updating, images)));
        Assert.That(_plane.Running(_web).Select(task => task.Id), Does.Not.Contain(old));
        if (cause != "crash")
            Assert.That(_plane.Running(_web).Select(task => task.NodeId), Has.All.EqualTo(new NodeId("b")));
    }

    [TestCase(1, 50)]
    [TestCase(4, 25)]
    [TestCase(101, 1)]
    public void Without_a_percentage_the_split_follows_the_number_of_tasks(int replicas, int percent)
    {
        Start(replicas, spec => spec with { Labels = spec.Labels.Remove(CanaryOptions.Traffic.Label) });
        Assert.That(CanarySplit.Of(_plane.State, Web), Is.EqualTo(new TrafficSplit { Revision = 2, Percent = percent }));
    }

    [TestCase("1m", true)]
    [TestCase("30s", false)]
    public void A_period_shorter_than_the_timeout_gets_a_warning(string timeout, bool warns)
    {
        Start(replicas: 1);
        var spec = Web.Spec with { Labels = Web.Spec.Labels.Add(HttpOptions.Timeout.Label, timeout) };
        Assert.That(string.Concat(SpecWarnings.Of(spec, _plane.State) ?? []).Contains("hanging requests", StringComparison.Ordinal), Is.EqualTo(warns));
    }

    [Test]
    public async Task Resending_the_spec_resumes_a_failed_update()
    {
        Start(replicas: 2);
        Crash(revision: 2);
        Assert.That(Status, Does.StartWith("Paused: update paused due to failure"));
        Update("app:2");
        await RunAsync(15);
        Assert.That((Web.UpdateStatus!.State, Images), Is.EqualTo((UpdateState.Completed, "app:2 app:2")));
    }

    [Test]
    public async Task Promotion_waits_for_a_node_that_does_not_respond_until_it_is_down()
    {
        Start(replicas: 2);
        await RunAsync(30, new(10, 0), new(90, 0));
        _isNodeLost = true;
        await RunAsync(30);
        Assert.That(Status, Does.StartWith("Updating: canary analysis: waiting for all nodes to report their requests"));
        _plane.AddNode("b");
        _plane.SetNodeState("a", NodeState.Down);
        await RunAsync(45);
        Assert.That(Status, Does.Contain("canary promoted"));
    }

    [Test]
    public async Task An_outage_of_both_revisions_neither_rolls_back_nor_promotes()
    {
        Start(replicas: 2);
        await RunAsync(60, new(10, 10), new(90, 90));
        Assert.That(Status, Does.StartWith("Updating: canary analysis: waiting for a conclusive result: most requests to the canary fail"));
    }

    [Test]
    public async Task A_canary_that_fails_as_often_as_the_old_revision_is_not_rolled_back([Seeds(10)] int seed)
    {
        var random = new Random(seed);
        Start(replicas: 2);
        for (var second = 0; second < 300 && CanarySplit.IsCanaryStage(Web); second++)
            await RunAsync(1, Sample(10), Sample(90));
        Assert.That(Status, Does.Contain("canary promoted").Or.Contain("possibly by chance"));

        AttemptTally Sample(int count) => new(count, Enumerable.Range(0, count).Count(_ => random.Next(5) == 0));
    }

    [Test]
    public async Task Connections_that_a_starting_canary_refuses_are_forgiven()
    {
        Start(replicas: 2);
        await RunAsync(5, new(10, 10), new(90, 0));
        await RunAsync(2, default, new(90, 0));
        await RunAsync(45, new(10, 0), new(90, 0));
        Assert.That(Status, Does.Contain("canary promoted"));
    }

    [TestCase(null, "Paused: canary not promoted: ", "app:1 app:2")]
    [TestCase(FailureAction.Pause, "Paused: canary not promoted: ", "app:1 app:2")]
    [TestCase(FailureAction.Rollback, "RollbackCompleted: rollback completed: canary rolled back: ", "app:1")]
    [TestCase(FailureAction.Continue, "Completed: update completed: canary promoted: ", "app:2")]
    [Category("Slow")]
    public async Task Without_traffic_it_waits_quietly_until_the_deadline(FailureAction? action, string status, string images)
    {
        Start(replicas: 1, spec => spec with { Update = new UpdatePolicy { FailureAction = action } });
        await RunAsync(40);
        var version = Web.Meta.Version;
        await RunAsync(580);
        Assert.That((Status, Web.Meta.Version), Is.EqualTo((
            "Updating: canary analysis: waiting for at least 100 requests to the canary (failed requests: canary 0 of 0, old revision 0 of 0)", version)));
        await RunAsync(20);
        Assert.That(Status, Does.StartWith($"{status}the analysis waited 10m30s for at least 100 requests"));
        Assert.That(Images, Is.EqualTo(images));
    }

    [Test]
    public async Task A_minimum_of_zero_promotes_without_traffic()
    {
        Start(replicas: 1, spec => spec with { Labels = spec.Labels.Add(CanaryOptions.MinRequests.Label, "0") });
        await RunAsync(45);
        Assert.That(Status, Does.StartWith("Completed: update completed: canary promoted: it received no requests"));
    }

    [Test]
    public async Task Counts_survive_a_lost_node_and_a_restarted_daemon()
    {
        Start(replicas: 2);
        await RunAsync(10);
        _isNodeLost = true;
        await RunAsync(30, new(2, 0), new(10, 0));
        Assert.That(Status, Does.EndWith("canary 0 of 0, old revision 0 of 0; nodes that did not respond: 1)"));
        _isNodeLost = false;
        await RunAsync(1);
        _counters.Clear();
        _epoch = _plane.Now;
        await RunAsync(1, new(70, 0), new(400, 0));
        Assert.That(Status, Does.Contain("canary promoted").And.EndWith("canary 0 of 130, old revision 0 of 700)"));
    }

    [Test]
    public async Task A_second_update_starts_a_new_analysis_and_resending_the_spec_does_not()
    {
        Start(replicas: 1);
        await RunAsync(30, new(10, 0), new(90, 0));
        Update("app:3");
        await RunAsync(30, new(10, 0), new(90, 0));
        Update("app:3");
        await RunAsync(1);
        Assert.That((Images, CanarySplit.Of(_plane.State, Web)?.Revision), Is.EqualTo(("app:1 app:3", 3)));
        await RunAsync(15);
        Assert.That((Web.UpdateStatus!.State, Images), Is.EqualTo((UpdateState.Completed, "app:3")));
    }

    [Test]
    public async Task Failures_of_an_earlier_try_of_the_same_revision_do_not_count()
    {
        Start(replicas: 2);
        await RunAsync(20, new(10, 10), new(90, 0));
        Update("app:2");
        Assert.That(Web.TemplateRevision, Is.EqualTo(2));
        await RunAsync(50, new(10, 0), new(90, 0));
        Assert.That(Images, Is.EqualTo("app:2 app:2"));
    }

    [Test]
    public async Task No_node_is_polled_after_a_manual_promotion_or_an_update_back_to_the_old_template()
    {
        Start(replicas: 2);
        Update("app:1");
        await RunAsync(10);
        Update("app:3");
        _plane.Apply(Revisions.Promoted(Web, _plane.Now));
        await RunAsync(10);
        Assert.That((_nodes.Opened.Count, Images), Is.EqualTo((0, "app:3 app:3")));
    }

    private void Start(int replicas, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        _web = _plane.AddService("web", replicas, spec => (change ?? (same => same))(spec with
        {
            Labels = spec.Labels.Add(ServiceOptions.UpdateCanary.Label, "1").Add(CanaryOptions.Traffic.Label, "10")
                .Add(CanaryOptions.Analysis.Label, "30s"),
        }));
        _plane.Converge();
        Update("app:2");
    }

    private static Node Drained(Node node) => node with { Spec = node.Spec with { Availability = Availability.Drain } };

    private void Crash(ulong revision)
    {
        _plane.Report(_plane.Running(_web).First(task => task.Revision == revision), TaskState.Failed, "exit 1");
        _plane.Converge();
    }

    private void Update(string image)
    {
        _plane.UpdateService(_web, spec => spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = image } } });
        _plane.Converge();
    }

    /// <param name="canary">the attempts in each second of the canary stage</param>
    private async Task RunAsync(int seconds, AttemptTally canary = default, AttemptTally old = default)
    {
        for (var second = 0; second < seconds; second++)
        {
            _plane.Advance(TimeSpan.FromSeconds(1));
            if (CanarySplit.IsCanaryStage(Web))
            {
                _counters[Web.TemplateRevision] = _counters.GetValueOrDefault(Web.TemplateRevision).Plus(canary);
                _counters[1] = _counters.GetValueOrDefault(1UL).Plus(old);
            }
            await _loop.StepAsync(CancellationToken.None);
            _plane.Converge();
        }
    }

    private sealed class PlaneClock(ControlPlane plane) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => plane.Now;
    }

    private sealed class PlaneProposer(ControlPlane plane) : IProposer
    {
        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct) =>
            ValueTask.FromResult(plane.Propose(RecordSerializer.Deserialize<Transaction>(command)));

        public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;
    }
}
