using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

[CancelAfter(60_000)]
public sealed class LeaderChangeTests
{
    /// <summary>The default heartbeat timeouts.</summary>
    private static readonly HeartbeatTimeouts Limits = HeartbeatTimeouts.Of(null, nodes: 0);
    private static readonly NodeId Id = new("a");

    /// <summary>Seconds that a leader without heartbeats assumes it is isolated. Checks may end 1 s earlier.</summary>
    private const int IsolationSeconds = 30;

    private readonly FakeTimeProvider time = new();
    private StateStore store = null!;
    private DirectProposer proposer = null!;

    [SetUp]
    public void SetUp()
    {
        store = new StateStore();
        proposer = new DirectProposer(store);
        var service = new Service { Id = new ServiceId("s"), Spec = new ServiceSpec
        {
            Name = "web", Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
        } };
        proposer.Apply(
            Change.Create(new Node { Id = Id, Status = new NodeStatus { State = NodeState.Ready } }),
            Change.Create(service),
            Change.Create(new ServiceRevision { ServiceId = service.Id, Number = 1, Spec = service.Spec }),
            Change.Create(new ServiceTask
            {
                Id = new TaskId("t"), ServiceId = service.Id, Slot = 1, Revision = 1, NodeId = Id,
                Status = new TaskStatus { State = TaskState.Running },
            }));
    }

    [Test]
    public async Task A_new_leader_without_heartbeats_assumes_isolation_and_then_waits_twice_the_timeout(CancellationToken ct)
    {
        var before = store.Current.Index;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = Lead(stop.Token);

        var suspectAfter = (int)Limits.Suspect.TotalSeconds * 2;
        await time.PassAsync(IsolationSeconds + suspectAfter - 2);
        Assert.That(store.Current.Index, Is.EqualTo(before), "nothing has changed");
        await time.PassAsync((int)Limits.Down.TotalSeconds * 2 - suspectAfter);
        Assert.That(store.Current.Node(Id)!.Status.State, Is.EqualTo(NodeState.Unknown), "nothing gives cause to replace a task");

        await time.PassAsync(2);
        await foreach (var change in store.WatchAsync(before, ct))
            if (change.Snapshot.Node(Id)!.Status.State == NodeState.Down)
                break;
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public async Task Each_new_leader_restarts_the_heartbeat_timeout(CancellationToken ct)
    {
        var before = store.Current.Index;
        for (var leadership = 0; leadership < 5; leadership++)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
            var running = Lead(stop.Token);
            await time.PassAsync((int)Limits.Down.TotalSeconds);
            await stop.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        Assert.That(store.Current.Index, Is.EqualTo(before));
    }

    private Task Lead(CancellationToken ct) => new Dispatcher(
        new DispatchingContext(store, proposer, time, IdSource.Secure), NullLogger.Instance).RunAsync(ct);
}
