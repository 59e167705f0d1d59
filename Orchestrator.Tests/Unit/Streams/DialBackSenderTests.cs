using Orchestrator.Core.Security;
using Orchestrator.Manager.Streams;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Streams;

/// <summary>A follower invites agents through the leader.</summary>
[CancelAfter(120_000)]
internal sealed class DialBackSenderTests
{
    private const string FollowerAddress = "192.0.2.1:2377";

    private ManagerUnderTest _leader = null!;
    private NodeIdentity _follower = null!;
    private NodeIdentity _node = null!;

    [SetUp]
    public async Task SetUp()
    {
        _leader = await ManagerUnderTest.StartAsync();
        _follower = _leader.Pki.Manager(ManagerUnderTest.Now);
        _leader.Members[_follower.NodeId] = true;
        _node = _leader.AddNode();
    }

    [TearDown]
    public async Task TearDown()
    {
        await _leader.DisposeAsync();
        _follower.Dispose();
        _node.Dispose();
    }

    [Test]
    public async Task The_agent_is_sent_the_address_of_the_follower(CancellationToken ct)
    {
        await using var agent = await ScriptedAgent.OpenAsync(_leader, _node, ct);
        Assert.That(await InviteAsync(_node, ct), Is.EqualTo(DialBackOutcome.NoSession), "before its hello");
        await agent.SayAsync(new AgentHello { SupportsStreams = true }, ct);
        await agent.ReceiveAsync<AssignmentSet>(ct);

        Assert.That(await InviteAsync(_node, ct), Is.EqualTo(DialBackOutcome.Sent));
        Assert.That(await agent.ReceiveAsync<DialBackMessage>(ct),
            Is.EqualTo(new DialBackMessage { StreamId = "s1", Manager = FollowerAddress }));
    }

    [Test]
    public async Task An_older_agent_gets_no_invitation(CancellationToken ct)
    {
        await using var agent = await ScriptedAgent.ConnectAsync(_leader, _node, ct);
        Assert.That(await InviteAsync(_node, ct), Is.EqualTo(DialBackOutcome.Unsupported));
    }

    [Test]
    public async Task A_node_that_is_down_is_not_waited_for(CancellationToken ct)
    {
        using var down = _leader.AddNode(node => node with { Status = node.Status with { State = NodeState.Down } });
        Assert.That(await InviteAsync(down, ct), Is.EqualTo(DialBackOutcome.NodeDown));
    }

    [Test]
    public async Task A_former_manager_cannot_invite(CancellationToken ct)
    {
        _leader.Members.Clear();
        Assert.That(await InviteAsync(_node, ct), Is.EqualTo(DialBackOutcome.NoLeader));
    }

    [Test]
    public async Task A_former_leader_delivers_nothing(CancellationToken ct)
    {
        await _leader.StopLeadingAsync();
        Assert.That(await InviteAsync(_node, ct), Is.EqualTo(DialBackOutcome.NoLeader));
    }

    private async Task<DialBackOutcome> InviteAsync(NodeIdentity node, CancellationToken ct, string? leader = null)
    {
        using var inviter = new DialBackSender(
            new LiveIdentity(_follower), TimeProvider.System, () => null, () => leader ?? _leader.Address.Authority,
            _ => FollowerAddress);
        return await inviter.SendAsync(node.NodeId, "s1", ct);
    }
}
