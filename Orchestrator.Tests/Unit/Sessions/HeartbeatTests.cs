using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Sessions;

public sealed class HeartbeatTests
{
    [Test, CancelAfter(60_000)]
    [Category("Slow")]
    public async Task A_heartbeat_timeout_marks_a_node_down_until_it_reconnects(CancellationToken ct)
    {
        // Three heartbeats must leave a busy machine time to complete the start of a session.
        await using var manager = await ManagerUnderTest.StartAsync(TimeSpan.FromSeconds(2));
        using var node = manager.AddNode();
        await using var agent = await ScriptedAgent.ConnectAsync(manager, node, ct);
        var down = await manager.UntilAsync(state => state.Node(node.NodeId)!.Status.State == NodeState.Down, ct);
        Assert.That(down.Node(node.NodeId)!.Status.Message, Is.EqualTo("heartbeat failure"));
        await agent.UntilClosedAsync(ct);
        var back = manager.UntilAsync(state => state.Node(node.NodeId)!.Status.State == NodeState.Ready, ct);
        await using var again = await ScriptedAgent.OpenAsync(manager, node, ct);
        await again.SayAsync(new AgentHello(), ct);
        await back;
    }

    [Test]
    public async Task A_node_that_never_connects_is_down_after_a_while()
    {
        var clock = new FakeTimeProvider();
        await using var manager = await ManagerUnderTest.StartAsync(Defaults.HeartbeatPeriod, clock);
        using var node = manager.AddNode();
        await Eventually.True("the node is down", () =>
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            return manager.State.Node(node.NodeId)!.Status.State == NodeState.Down;
        });
    }

    [Test, CancelAfter(60_000)]
    public async Task Heartbeats_keep_a_node_ready(CancellationToken ct)
    {
        await using var manager = await ManagerUnderTest.StartAsync(TimeSpan.FromMilliseconds(500));
        using var silent = manager.AddNode();
        using var node = manager.AddNode();
        await using var agent = await ScriptedAgent.ConnectAsync(manager, node, ct);
        // A node that never connected gets twice the timeout, so only heartbeats let the connected node outlive it.
        var othersEnd = manager.UntilAsync(state => state.Node(silent.NodeId)!.Status.State == NodeState.Down, ct);
        using var beat = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!othersEnd.IsCompleted && await beat.WaitForNextTickAsync(ct))
            await agent.SayAsync(new AgentHeartbeat(), ct);
        Assert.That((await othersEnd).Node(node.NodeId)!.Status.State, Is.EqualTo(NodeState.Ready));
    }
}
