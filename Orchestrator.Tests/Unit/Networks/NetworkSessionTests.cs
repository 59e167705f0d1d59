using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>Which network updates a manager sends to which agents.</summary>
[CancelAfter(60_000)]
public sealed class NetworkSessionTests
{
    private static readonly NetworkId Net = new("net-1");

    private static readonly NodeDescription Capable = new() { Hostname = "host", Networking = new NodeNetworking() };

    private ManagerUnderTest manager = null!;
    private NodeIdentity node = null!;
    private NodeIdentity other = null!;
    private ServiceId web;

    [SetUp]
    public async Task SetUp()
    {
        manager = await ManagerUnderTest.StartAsync();
        (node, other) = (manager.AddNode(), manager.AddNode());
    }

    [TearDown]
    public async Task TearDown()
    {
        await manager.DisposeAsync();
        node.Dispose();
        other.Dispose();
    }

    [Test]
    public async Task When_the_level_rises_all_sessions_write_their_numbers_and_the_networks_follow(CancellationToken ct)
    {
        await using var first = await ConnectAsync(node, ct);
        await using var second = await ConnectAsync(other, ct);
        await first.ReceiveAsync<AssignmentSet>(ct);
        var state = await manager.UntilAsync(now => now.Nodes.Values.All(row => row.Number > 0), ct);
        Assert.That(state.Nodes.Values.Select(row => row.Number), Is.EquivalentTo(new[] { 1, 2 }));
        Assert.That(state.Nodes.Values.Select(row => row.Description.Networking), Is.All.Not.Null);
        var update = await first.ReceiveAsync<NetworkUpdate>(ct);
        Assert.That((update.Complete, update.ResultsIn), Is.EqualTo((true, 1UL)));
        Assert.That(update.Self, Is.EqualTo(state.Node(node.NodeId)!.Number));
    }

    [Test]
    public async Task An_agent_without_network_support_gets_no_network_updates(CancellationToken ct)
    {
        AddNetwork();
        await using var old = await ScriptedAgent.ConnectAsync(manager, node, ct);
        await using var capable = await ConnectAsync(other, ct);
        await BothAsync(capable, ct);
        manager.AddTask(web, other.NodeId, TaskState.Running);
        var mine = manager.AddTask(web, node.NodeId);
        Assert.That((await old.ReceiveAsync<AssignmentSet>(ct)).Put.Single().TaskId, Is.EqualTo(mine.Id));
        Assert.That(manager.State.Node(node.NodeId)!.Number, Is.Zero);
    }

    [Test]
    public async Task A_node_knows_the_network_of_a_task_before_it_gets_the_task(CancellationToken ct)
    {
        AddNetwork();
        await using var agent = await ConnectAsync(node, ct);
        await BothAsync(agent, ct);
        AddTask(node, "10.0.1.5", TaskState.Assigned);
        var update = await agent.ReceiveAsync<NetworkUpdate>(ct);
        Assert.That((update.Complete, update.AppliesTo, update.ResultsIn), Is.EqualTo((false, 1UL, 2UL)));
        Assert.That(update.Networks.Single().Id, Is.EqualTo(Net));
        Assert.That(update.Tasks.Single().IsReady, Is.False);
        var assigned = (await agent.ReceiveAsync<AssignmentSet>(ct)).Put.Single();
        Assert.That(assigned.Networks.Single().Address, Is.EqualTo("10.0.1.5"));
    }

    [Test]
    public async Task A_task_is_stopped_only_after_every_node_has_stopped_routing_to_it(CancellationToken ct)
    {
        AddNetwork();
        await using var agent = await ConnectAsync(node, ct);
        await using var neighbour = await ConnectAsync(other, ct);
        var task = AddTask(node, "10.0.1.5", TaskState.Running);
        AddTask(other, "10.0.1.6", TaskState.Running);
        await UntilBothServeAsync(agent, ct);
        await UntilBothServeAsync(neighbour, ct);

        manager.Update(manager.State.Task(task.Id)! with { Desired = TaskState.Shutdown });
        var leaving = await UntilAsync(agent, task.Id, serves: false, ct);
        var elsewhere = await UntilAsync(neighbour, task.Id, serves: false, ct);
        await agent.SayAsync(new NetworkAck { Number = leaving }, ct);
        await neighbour.SayAsync(new NetworkAck { Number = elsewhere }, ct);
        while (true)
            if (await agent.ReceiveAnyAsync(ct) is AssignmentSet set
                && set.Put.Any(put => put.TaskId == task.Id && put.Desired == TaskState.Shutdown))
                return;
    }

    [Test]
    public async Task A_node_is_behind_until_it_acknowledges_the_routes_of_a_state(CancellationToken ct)
    {
        AddNetwork();
        await using var agent = await ConnectAsync(node, ct);
        await BothAsync(agent, ct);
        manager.Update(manager.State.Node(other.NodeId)! with { Description = Capable });
        var first = await UntilAsync(agent, AddTask(node, "10.0.1.5", TaskState.Running).Id, serves: true, ct);
        var earlier = manager.State.Index;
        var second = await UntilAsync(agent, AddTask(node, "10.0.1.6", TaskState.Running).Id, serves: true, ct);

        using var follower = manager.Pki.Manager(ManagerUnderTest.Now);
        manager.Proposer.Apply(Change.Create(new Node { Id = follower.NodeId, Spec = new() { Role = NodeRole.Manager } }));
        using var leader = new LeaderViewSource(new LiveIdentity(follower), TimeProvider.System, () => null, () => manager.Address.Authority);
        await agent.SayAsync(new NetworkAck { Number = first }, ct);
        await UntilOnlyOtherIsBehindAsync(earlier);
        Assert.That(manager.Dispatcher.NodesBehind(manager.State.Index), Does.Contain(node.NodeId));

        await agent.SayAsync(new NetworkAck { Number = second }, ct);
        await UntilOnlyOtherIsBehindAsync(manager.State.Index);
        manager.Proposer.Apply(Change.Create(new Secret { Id = new("unused"), Name = "unused" })); // wakes no session
        await UntilOnlyOtherIsBehindAsync(manager.State.Index);

        async Task UntilOnlyOtherIsBehindAsync(ulong index)
        {
            while (await leader.NodesBehindAsync(index, ct) is not [var only] || only != other.NodeId)
                ct.ThrowIfCancellationRequested();
        }
    }

    [Test]
    public async Task A_returning_node_stops_no_task_before_it_has_applied_its_routes(CancellationToken ct)
    {
        AddNetwork();
        manager.Update(manager.State.Node(node.NodeId)! with
        {
            Number = 1, Description = Capable, Status = new NodeStatus { State = NodeState.Down },
        });
        var task = AddTask(node, "10.0.1.5", TaskState.Running);
        manager.Update(task with { Desired = TaskState.Shutdown });
        await using var agent = await ConnectAsync(node, ct);
        var update = await agent.ReceiveAsync<NetworkUpdate>(ct);
        Assert.That(update.Tasks.Single().Id, Is.EqualTo(task.Id));
        Assert.That((await agent.ReceiveAsync<AssignmentSet>(ct)).Put.Single().Desired, Is.EqualTo(TaskState.Running));
        await agent.SayAsync(new NetworkAck { Number = update.ResultsIn }, ct);
        Assert.That((await agent.ReceiveAsync<AssignmentSet>(ct)).Put.Single().Desired, Is.EqualTo(TaskState.Shutdown));
    }

    private async Task<ScriptedAgent> ConnectAsync(NodeIdentity identity, CancellationToken ct)
    {
        var agent = await ScriptedAgent.OpenAsync(manager, identity, ct);
        await agent.SayAsync(new AgentHello { Description = Capable }, ct);
        return agent;
    }

    /// <summary>A node without a number gets its first sets in any order.</summary>
    private static async Task BothAsync(ScriptedAgent agent, CancellationToken ct)
    {
        var kinds = new[] { await agent.ReceiveAnyAsync(ct), await agent.ReceiveAnyAsync(ct) }
            .Select(message => message.GetType().Name);
        Assert.That(kinds, Is.EquivalentTo(new[] { nameof(NetworkUpdate), nameof(AssignmentSet) }));
    }

    private static async Task UntilBothServeAsync(ScriptedAgent agent, CancellationToken ct)
    {
        var serving = new HashSet<TaskId>();
        while (serving.Count < 2)
            if (await agent.ReceiveAnyAsync(ct) is NetworkUpdate set)
                serving.UnionWith(set.Tasks.Where(task => task.IsReady).Select(task => task.Id));
    }

    private static async Task<ulong> UntilAsync(ScriptedAgent agent, TaskId task, bool serves, CancellationToken ct)
    {
        while (true)
        {
            var message = await agent.ReceiveAnyAsync(ct);
            Assert.That(message is AssignmentSet set && set.Put.Any(put => put.Desired > TaskState.Complete), Is.False,
                "no stop before every node has taken the task out");
            if (message is NetworkUpdate update && update.Tasks.Any(row => row.Id == task && row.IsReady == serves))
                return update.ResultsIn;
        }
    }

    private void AddNetwork()
    {
        manager.Proposer.Apply(Change.Create(new SwarmNetwork
        {
            Id = Net, Spec = new NetworkSpec { Name = "my_net" }, Number = 1, Subnet = "10.0.1.0/24", Gateway = "10.0.1.1",
        }));
        web = manager.AddService("web", new NetworkAttachment { Network = Net.Value });
    }

    private ServiceTask AddTask(NodeIdentity on, string address, TaskState state) =>
        manager.AddTask(web, on.NodeId, state, new NetworkAddress { Network = Net, Address = address });
}
