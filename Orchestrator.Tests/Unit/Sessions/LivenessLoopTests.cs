using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.Sessions;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Sessions;

[CancelAfter(60_000)]
public sealed class LivenessLoopTests
{
    private static readonly NodeId Id = new("a");

    [Test]
    public async Task A_stall_outside_the_pause_is_not_counted_against_nodes(CancellationToken ct)
    {
        var (time, store) = (new FakeTimeProvider(), new StateStore());
        var proposer = new DirectProposer(store);
        proposer.Apply(Change.Create(new Node { Id = Id, Status = new NodeStatus { State = NodeState.Ready } }));
        var context = new DispatchingContext(store, proposer, time, IdSource.Secure);
        var sessions = new SessionTable(time);
        sessions.Open(Id);
        var stall = new TaskCompletionSource();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var loop = new LivenessLoop(context, sessions, new NodeWriter(context), NullLogger.Instance) { AfterCheck = _ => stall.Task }
            .RunAsync(stop.Token);

        time.Advance(TimeSpan.FromMinutes(1));
        stall.SetResult();
        await time.PassAsync(2);
        Assert.That(store.Current.Node(Id)!.Status.State, Is.EqualTo(NodeState.Ready));

        await time.PassAsync(2 * (int)store.Current.HeartbeatTimeouts.Down.TotalSeconds); // doubled after a stall
        Assert.That(store.Current.Node(Id)!.IsDown, "the loop still detects a real timeout");
        await StopAsync(loop, stop);
    }

    [TestCase(0, 1)]
    [TestCase(8, 2)] // after 9 s, the rest of the long pause would be mistaken for the next short one
    public async Task A_single_node_is_checked_rarely_until_another_joins(int stalledSeconds, int timeouts, CancellationToken ct)
    {
        var (time, store) = (new FakeTimeProvider(), new StateStore());
        var proposer = new DirectProposer(store);
        var own = new Node { Id = new("own"), Status = new NodeStatus { State = NodeState.Ready } };
        proposer.Apply(Change.Create(own));
        var context = new DispatchingContext(store, proposer, time, IdSource.Secure) { Self = own.Key };
        var sessions = new SessionTable(time);
        sessions.Open(own.Id);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var liveness = new LivenessLoop(context, sessions, new NodeWriter(context), NullLogger.Instance);
        var loop = liveness.RunAsync(stop.Token);
        await time.UntilTimerAsync(TimeSpan.FromSeconds(10));

        proposer.Apply(Change.Create(own with { Id = Id }));
        sessions.Open(Id);
        time.Advance(TimeSpan.FromSeconds(stalledSeconds));
        sessions.Touch(own.Id);
        liveness.NodesChanged();
        await time.UntilTimerAsync(TimeSpan.FromSeconds(1));
        for (var second = 0; second < timeouts * store.Current.HeartbeatTimeouts.Down.TotalSeconds; second++)
        {
            Assert.That(store.Current.Node(Id)!.IsDown, Is.False);
            sessions.Touch(own.Id);
            await time.PassAsync(1);
        }
        Assert.That(store.Current.Node(Id)!.IsDown);
        await StopAsync(loop, stop);
    }

    [Test]
    public async Task A_node_is_logged_as_down_only_if_it_was_marked(CancellationToken ct)
    {
        var (time, store, log) = (new FakeTimeProvider(), new StateStore(), new KeptLog());
        var proposer = new DirectProposer(store);
        proposer.Apply(Change.Create(new Node { Id = Id, Status = new NodeStatus { State = NodeState.Unknown } }));
        var context = new DispatchingContext(store, proposer, time, IdSource.Secure);
        var sessions = new SessionTable(time);
        sessions.Open(Id);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var loop = new LivenessLoop(context, sessions, new NodeWriter(context), log).RunAsync(stop.Token);
        var timeout = (int)store.Current.HeartbeatTimeouts.Down.TotalSeconds;
        await time.PassAsync(timeout - 1);

        proposer.Hold();
        time.Advance(TimeSpan.FromSeconds(1));
        await Eventually.True("the write", () => proposer.Proposals == 1);
        sessions.Touch(Id);
        proposer.Apply(Change.Update(store.Current.Node(Id)!));
        proposer.Release();
        await time.PassAsync(1);
        Assert.That((store.Current.Node(Id)!.IsDown, log.Text), Is.EqualTo((false, "")));

        await time.PassAsync(timeout);
        Assert.That(log.Text, Does.Contain("is down"));
        await StopAsync(loop, stop);
    }

    [Test]
    public async Task A_clock_that_is_set_forward_takes_no_node_down(CancellationToken ct)
    {
        var time = new FakeTimeProvider();
        var store = new StateStore();
        var proposer = new DirectProposer(store);
        proposer.Apply(Change.Create(new Node { Id = Id, Status = new NodeStatus { State = NodeState.Ready } }));
        var context = new DispatchingContext(store, proposer, time, IdSource.Secure);
        var sessions = new SessionTable(time);
        sessions.Open(Id);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var loop = new LivenessLoop(context, sessions, new NodeWriter(context), NullLogger.Instance)
            .RunAsync(stop.Token);
        await time.PassAsync(9);
        sessions.Touch(Id);
        time.Set(TimeSpan.FromHours(1));
        await time.PassAsync(9);
        Assert.That(store.Current.Node(Id)!.Status.State, Is.EqualTo(NodeState.Ready));

        await time.PassAsync((int)store.Current.HeartbeatTimeouts.Down.TotalSeconds);
        Assert.That(store.Current.Node(Id)!.IsDown, "the loop still detects a real timeout");
        await StopAsync(loop, stop);
    }

    private static async Task StopAsync(Task loop, CancellationTokenSource stop)
    {
        Assert.That(loop.IsCompleted, Is.False, $"the loop has ended by itself: {loop.Exception}");
        await stop.CancelAsync();
        await Assert.ThatAsync(() => loop, Throws.InstanceOf<OperationCanceledException>());
    }
}
