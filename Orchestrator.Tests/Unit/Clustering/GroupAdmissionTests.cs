using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Admission of managers to the Raft group, and the errors for rejected requests.</summary>
public sealed class GroupAdmissionTests
{
    private const ulong Id = 77;

    private readonly List<ManagerHost> _hosts = [];
    private TemporaryDirectory _directory = null!;
    private TestPki _pki = null!;

    private ManagerHost Founder => _hosts[0];

    private ManagerHost Joiner => _hosts[1];

    private RaftJoinRequest Request => new()
    {
        MemberId = Id, Incarnation = Founder.Node.Status.Membership.Incarnation, Address = Joiner.Address,
        Format = Transaction.CurrentFormat,
    };

    [SetUp]
    public async Task SetUp()
    {
        _directory = TemporaryDirectory.InMemory();
        _pki = new TestPki(TimeProvider.System.GetUtcNow().AddDays(-1));
        Host(NodeRole.Manager);
        Host(NodeRole.Manager);
        await Founder.FoundAsync();
        await Eventually.True("the founder's change of its own address is over",
            () => Founder.Node.Status.Membership.Find(Founder.Member)!.Address == Founder.Address);
        await Founder.AddRowAsync(Founder.NodeId);
        await Founder.AddRowAsync(Joiner.NodeId);
        await Joiner.ListenAsync(port: 0);
    }

    [TearDown]
    public async Task TearDown()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        _hosts.Clear();
        _pki.Dispose();
        _directory.Dispose();
    }

    [Test]
    public async Task A_repeated_join_request_adds_the_member_once()
    {
        var group = await JoinAsync(Joiner, Request);
        Assert.That(group.Incarnation, Is.EqualTo(Founder.Node.Status.Membership.Incarnation));
        Assert.That(group.Managers, Has.Member(Joiner.Address));
        var before = Founder.Node.Status.Membership;
        await JoinAsync(Joiner, Request);
        Assert.That(Founder.Node.Status.Membership, Is.SameAs(before));
        Assert.That(before.Find(new MemberId(Id)), Is.EqualTo(new Member(new MemberId(Id), Joiner.NodeId.Value, Joiner.Address, false)));
    }

    [Test]
    public async Task Another_address_of_the_same_member_is_tried_and_then_replaces_the_first()
    {
        await JoinAsync(Joiner, Request);
        await RefusesAsync(Joiner, Request with { Address = Founder.Address }, "--advertise-addr");
        await Joiner.StopAsync();
        await Joiner.ListenAsync(port: 0);
        await JoinAsync(Joiner, Request);
        Assert.That(Founder.Node.Status.Membership.Find(new MemberId(Id))!.Address, Is.EqualTo(Joiner.Address));
    }

    [TestCase("", "not an address")]
    [TestCase("10.0.0.1", "not an address")]
    [TestCase("0.0.0.0:2377", "not an address")]
    [TestCase("[::]:2377", "not an address")]
    [TestCase("host.example:2377", "not an address")]
    public Task An_unusable_address_is_rejected(string address, string text) =>
        RefusesAsync(Joiner, Request with { Address = address }, text);

    [Test]
    public Task Member_ID_0_is_rejected() => RefusesAsync(Joiner, Request with { MemberId = 0 }, "0 is not a valid member ID");

    [Test]
    public Task Another_incarnation_is_refused() =>
        RefusesAsync(Joiner, Request with { Incarnation = Request.Incarnation + 1 }, "another incarnation");

    [Test]
    public async Task A_node_that_the_leader_cannot_reach_is_rejected()
    {
        var request = Request;
        await Joiner.StopAsync();
        await RefusesAsync(Joiner, request, "cannot be reached from the leader");
    }

    [Test]
    public async Task An_address_at_which_another_node_answers_is_refused()
    {
        var third = Host(NodeRole.Manager);
        await third.ListenAsync(port: 0);
        await RefusesAsync(Joiner, Request with { Address = third.Address },
            $"the leader reached node {third.NodeId} at {third.Address}, not node");
    }

    [Test]
    public async Task An_address_of_another_manager_and_an_id_of_another_node_are_refused()
    {
        await JoinAsync(Joiner, Request);
        var third = Host(NodeRole.Manager);
        await Founder.AddRowAsync(third.NodeId);
        await RefusesAsync(third, Request with { MemberId = 78 },
            $"the leader reached node {Joiner.NodeId} at {Joiner.Address}, not node");
        await RefusesAsync(third, Request with { MemberId = 78, Address = Founder.Address }, "is already a manager at");
        await RefusesAsync(third, Request, "but the certificate belongs to");
    }

    [Test]
    public async Task A_retried_join_replaces_the_member_left_by_the_failed_attempt()
    {
        await JoinAsync(Joiner, Request);
        var port = Joiner.EndPoint.Port;
        await Joiner.StopAsync();
        var again = Host(NodeRole.Manager);
        await Founder.AddRowAsync(again.NodeId);
        await again.StartAsync([Founder], port);
        Assert.That(Founder.Node.Status.Membership.Removed, Is.EqualTo(new[] { new MemberId(Id) }));
        await Eventually.True("it has a vote", () => Founder.Node.Status.Membership.Find(again.Member) is { IsVoter: true });
    }

    [Test]
    public async Task Workers_demoted_nodes_and_removed_nodes_are_rejected()
    {
        await RefusesAsync(Host(NodeRole.Worker), Request, "with a manager certificate");
        await RefusesAsync(Host(NodeRole.Manager), Request, "was removed from the cluster");
        await Founder.SetRoleAsync(Joiner.NodeId, NodeRole.Worker);
        await RefusesAsync(Joiner, Request, "has the worker role");
    }

    [Test]
    public async Task Only_nodes_with_the_manager_role_can_query_the_group()
    {
        var group = await Joiner.Client.RequestGroupAsync([Founder.Address], default);
        Assert.That(group.Incarnation, Is.EqualTo(Request.Incarnation));
        await Founder.SetRoleAsync(Joiner.NodeId, NodeRole.Worker);
        var why = (await Assert.ThrowsAsync<GroupException>(() => Joiner.Client.RequestGroupAsync([Founder.Address], default)))!;
        Assert.That(why.Failure, Is.EqualTo(GroupFailure.Rejected), why.Message);
        Assert.That(why.Message, Does.Contain("has the worker role"));
    }

    [Test]
    public async Task A_node_with_an_old_log_format_is_rejected_with_the_required_version()
    {
        await Founder.ChangeAsync(state => Change.Update(state.Node(Founder.NodeId)! with
        {
            Description = new NodeDescription { DaemonVersion = "9.8.7" },
        }));
        await Eventually.True("the founder alone has the highest level", () => Founder.Store.Current.Format == Transaction.CurrentFormat);
        await RefusesAsync(Joiner, Request with { Format = Formats.Lowest }, "install the leader's version (9.8.7)");
        await JoinAsync(Joiner, Request);
    }

    [Test]
    public async Task A_removed_member_gets_the_removed_error_even_with_a_worker_certificate()
    {
        await JoinAsync(Joiner, Request);
        await Founder.SetRoleAsync(Joiner.NodeId, NodeRole.Worker);
        var removed = new MemberId(Id);
        await Eventually.True("it is removed", () => Founder.Node.Status.Removed.Contains(removed));
        var why = await RefusesAsync(Host(NodeRole.Worker), Request, "must rejoin as a new member");
        Assert.That(why.Failure, Is.EqualTo(GroupFailure.Removed));
    }

    [Test]
    public async Task A_sixteenth_manager_is_rejected()
    {
        for (var id = 1; id < ManagerCount.Max; id++)
        {
            await Founder.AddRowAsync(new NodeId($"n{id}"));
            var member = new Member(new MemberId((ulong)id + 100), $"n{id}", $"127.0.0.1:{id}", false);
            await new MembershipChanges(Founder.Node).AddLearnerAsync(member, default);
        }
        await RefusesAsync(Joiner, Request, "the limit is 15");
    }

    [Test]
    public async Task A_follower_redirects_a_joining_manager_to_the_leader()
    {
        await Joiner.StopAsync();
        await Joiner.StartAsync([Founder]);
        var third = Host(NodeRole.Manager);
        await Founder.AddRowAsync(third.NodeId);
        await third.StartAsync([Joiner]);
        await Eventually.True("the third knows all three", () => third.Node.Status.Membership.Members.Length == 3);
    }

    [Test]
    public async Task Without_a_leader_discovery_times_out_and_reports_the_responses()
    {
        var time = new FakeTimeProvider();
        var client = new GroupClient(Founder.Connector, time) { Randomness = new Randomness(() => 0) };
        var silent = (await Assert.ThrowsAsync<GroupException>(() => client.RequestGroupAsync([], default)))!;
        Assert.That(silent.Message, Does.Contain("no other manager"));
        var search = client.RequestGroupAsync(["no address", Joiner.Address], default);
        await time.UntilTimerAsync(TimeSpan.FromMilliseconds(100)); // the pause after the first round
        time.Advance(client.TotalTimeout);
        var why = (await Assert.ThrowsAsync<GroupException>(() => search))!;
        Assert.That(why.Failure, Is.EqualTo(GroupFailure.NoLeader));
        Assert.That(why.Message, Does.Contain("not ready yet"));
    }

    [Test]
    public async Task An_existing_member_restarts_without_a_join_request()
    {
        await Joiner.StopAsync();
        await Joiner.StartAsync([Founder]);
        // Otherwise the joiner, restarted without peers, may lack the founder's address, which is committed later.
        await Eventually.True("it has the founder's address in its log", () => Joiner.Node.Status is var status
            && status.AppliedIndex >= status.CommitIndex
            && status.Committed.Members.Any(member => member.Address == Founder.Address));
        var member = Joiner.Member;
        await Joiner.StopAsync();
        await Joiner.StartAsync([]);
        Assert.That(Joiner.Member, Is.EqualTo(member));
        var empty = await GroupStart.PrepareAsync(_directory.Child("new"), Founder.Client, [Founder.Address], IdSource.Secure, default);
        Assert.That(empty!.Initial.Members, Is.Empty);
        Assert.That(empty.Initial.Incarnation, Is.EqualTo(Founder.Node.Status.Membership.Incarnation));
    }

    private ManagerHost Host(NodeRole role)
    {
        NodeIdentity identity = _pki.Node(role, TimeProvider.System.GetUtcNow());
        _hosts.Add(new ManagerHost(identity, _directory.Child($"{_hosts.Count}")));
        return _hosts[^1];
    }

    private Task<RaftGroup> JoinAsync(ManagerHost host, RaftJoinRequest request) =>
        host.Client.JoinAsync([Founder.Address], request, default);

    private async Task<GroupException> RefusesAsync(ManagerHost host, RaftJoinRequest request, string text)
    {
        var why = (await Assert.ThrowsAsync<GroupException>(() => JoinAsync(host, request)))!;
        Assert.That(why.Failure, Is.Not.EqualTo(GroupFailure.NoLeader), why.Message);
        Assert.That(why.Message, Does.Contain(text));
        return why;
    }
}
