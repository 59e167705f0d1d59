using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Store;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Managers join, are demoted, lose their disks and change their addresses.</summary>
public sealed class ManagersOverTlsTests
{
    private readonly List<ManagerHost> _hosts = [];
    private TemporaryDirectory _directory = null!;
    private TestPki _pki = null!;

    private ManagerHost Founder => _hosts[0];

    [SetUp]
    public void SetUp()
    {
        _directory = TemporaryDirectory.InMemory();
        _pki = new TestPki(TimeProvider.System.GetUtcNow().AddDays(-1));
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
    public async Task Three_managers_tolerate_the_failure_of_one()
    {
        await StartAsync(3);
        var rows = Founder.Store.Current.Nodes;
        Assert.That(rows.Values.Select(row => row.ManagerAddress), Is.EquivalentTo(_hosts.Select(host => host.Address)));
        await Founder.StopAsync();
        await _hosts[1].AddRowAsync(new NodeId("after"), NodeRole.Worker);
        await _hosts[2].Node.ReadBarrierAsync(default);
        Assert.That(_hosts[2].Store.Current.Nodes.Keys, Has.Member("after"));
    }

    [Test]
    public async Task A_follower_commits_a_transaction_that_exceeds_one_log_entry()
    {
        await StartAsync(3);
        var large = Transaction.Of(Change.Create(LargeTransactionTests.LargeConfig()));
        var applied = await _hosts[1].Node.ProposeAsync(large, default);
        foreach (var host in _hosts)
        {
            await host.Node.ReadBarrierAsync(default);
            Assert.That(host.Store.Current.Configs["large"].Meta.Version, Is.EqualTo(applied.Index));
            Assert.That(host.Store.Current.All(StoredKinds.TransactionParts), Is.Empty);
        }
    }

    [Test]
    public async Task A_demoted_follower_and_a_demoted_leader_both_detect_their_removal()
    {
        await StartAsync(3);
        await Founder.SetRoleAsync(_hosts[2].NodeId, NodeRole.Worker);
        Assert.That(await _hosts[2].Removed.WaitAsync(Eventually.Patience), Is.True);
        await Founder.SetRoleAsync(Founder.NodeId, NodeRole.Worker);
        Assert.That(await Founder.Removed.WaitAsync(Eventually.Patience), Is.True);
        await UntilVotersAsync(_hosts[1]);
        await Eventually.True("the rows of workers show no address", () => _hosts[1].Store.Current.Nodes.Values
            .Where(row => row.ManagerAddress.Length > 0).Select(row => row.Id).SequenceEqual([_hosts[1].NodeId]));
    }

    [Test]
    public async Task A_manager_removed_while_down_detects_its_removal_after_a_restart()
    {
        await StartAsync(3);
        var offline = _hosts[2];
        var member = offline.Member;
        await offline.StopAsync();
        await Founder.SetRoleAsync(offline.NodeId, NodeRole.Worker);
        await UntilVotersAsync(Founder, _hosts[1]);
        await offline.StartAsync([]);
        Assert.That(offline.Member, Is.EqualTo(member), "it comes as the one it was");
        Assert.That(await offline.Removed.WaitAsync(Eventually.Patience), Is.True);
    }

    [Test]
    public async Task A_wiped_manager_rejoins_as_a_new_member_and_the_old_member_is_removed()
    {
        await StartAsync(3);
        var (wiped, port) = (_hosts[2], _hosts[2].EndPoint.Port);
        var former = wiped.Member;
        await wiped.StopAsync();
        wiped.Wipe();
        await wiped.StartAsync([_hosts[1], Founder], port);
        await UntilVotersAsync([.. _hosts]);
        Assert.That(wiped.Member, Is.Not.EqualTo(former));
        Assert.That(Founder.Node.Status.Membership.Removed, Is.EqualTo(new[] { former }));
    }

    [Test]
    public async Task A_manager_reports_its_new_address_to_its_peers()
    {
        await StartAsync(3);
        var (moved, former) = (_hosts[2], _hosts[2].Address);
        var member = moved.Member;
        await moved.StopAsync();
        await moved.StartAsync([]);
        await Eventually.True("all know the new address", () => _hosts.TrueForAll(host =>
            host.Node.Status.Membership.Find(member)?.Address == moved.Address
            && host.Store.Current.Node(moved.NodeId)?.ManagerAddress == moved.Address));
        Assert.That(moved.Address, Is.Not.EqualTo(former));
        Assert.That(moved.Removed.IsCompleted, Is.False);
    }

    [Test]
    public async Task A_demoted_node_can_be_promoted_again()
    {
        await StartAsync(2);
        var other = _hosts[1];
        await Founder.SetRoleAsync(other.NodeId, NodeRole.Worker);
        Assert.That(await other.Removed.WaitAsync(Eventually.Patience), Is.True);
        await other.StopAsync();
        other.Wipe();
        await Founder.SetRoleAsync(other.NodeId, NodeRole.Manager);
        await other.StartAsync([Founder]);
        await UntilVotersAsync(Founder, other);
    }

    [Test]
    public async Task A_manager_stopped_before_admission_resumes_with_the_same_member_ID()
    {
        await StartAsync(1);
        var late = new ManagerHost(_pki.Manager(TimeProvider.System.GetUtcNow()), _directory.Child("late"));
        _hosts.Add(late);
        await Founder.AddRowAsync(late.NodeId);
        await late.StartAsync([Founder], joins: false);
        var member = late.Member;
        await late.StopAsync();
        await late.StartAsync([Founder]);
        await UntilVotersAsync(Founder, late);
        Assert.That(late.Member, Is.EqualTo(member));
    }

    [Test]
    public async Task A_late_joiner_receives_a_log_that_spans_many_messages()
    {
        await StartAsync(1);
        for (var i = 0; i < 10; i++)
            await Founder.ChangeAsync(_ => Change.Create(new Node
            {
                Id = new NodeId($"large{i}"), Meta = ObjectMeta.New(default),
                Description = new NodeDescription { Hostname = new string('x', 700_000) },
            }));
        var late = new ManagerHost(_pki.Manager(TimeProvider.System.GetUtcNow()), _directory.Child("late"));
        _hosts.Add(late);
        await Founder.AddRowAsync(late.NodeId);
        await late.StartAsync([Founder]);
        await UntilVotersAsync(Founder, late);
        await late.Node.ReadBarrierAsync(default);
        Assert.That(late.Store.Current.Nodes, Has.Count.EqualTo(12));
    }

    [Test]
    public async Task The_format_rises_when_the_last_older_manager_comes_back_as_a_newer_one()
    {
        await StartAsync(3, format: Formats.Lowest);
        foreach (var host in _hosts)
        {
            Assert.That(_hosts.Select(each => each.Store.Current.Format), Is.All.EqualTo(Formats.Lowest));
            var port = host.EndPoint.Port;
            await host.StopAsync();
            host.Format = Transaction.CurrentFormat;
            await host.StartAsync([], port);
            await Eventually.TrueAsync(() => _hosts.All(other => other == host || Read(other, host) == Transaction.CurrentFormat),
                "the others know what it reads", () => string.Join('\n', _hosts.Select(each => string.Join(", ", each.Node.Status.Peers))));
        }
        await Eventually.True("all have the higher format",
            () => _hosts.TrueForAll(host => host.Store.Current.Format == Transaction.CurrentFormat));
    }

    [Test]
    public async Task Proposals_that_an_older_manager_cannot_read_are_rejected()
    {
        await StartAsync(2, format: Formats.Lowest);
        var guarded = new FormatGuard(Founder.Store, Founder.Node);
        var network = new SwarmNetwork { Id = new NetworkId("n"), Spec = new NetworkSpec { Name = "n" } };
        var refused = await Assert.ThrowsAsync<ProposalException>(
            () => guarded.ProposeAsync(Transaction.Of(Change.Create(network)), default).AsTask());
        Assert.That(refused!.Failure, Is.EqualTo(ProposalFailure.TooNew));
        Assert.That(Founder.Store.Current.Format, Is.EqualTo(Formats.Lowest));
    }

    [Test]
    public async Task A_stopped_node_is_not_reported_as_removed()
    {
        await StartAsync(1);
        await Founder.Node.DisposeAsync();
        Assert.That(await Founder.Removed.WaitAsync(Eventually.Patience), Is.False);
    }

    /// <summary>The log format that one host has on record for the other.</summary>
    private static int? Read(ManagerHost one, ManagerHost other) =>
        one.Node.Status.Peers.FirstOrDefault(peer => peer.Member.Id == other.Member)?.Format;

    private async Task StartAsync(int count, int format = Transaction.CurrentFormat)
    {
        for (var i = 0; i < count; i++)
            _hosts.Add(new ManagerHost(_pki.Manager(TimeProvider.System.GetUtcNow()), _directory.Child($"{i}")) { Format = format });
        await Founder.FoundAsync();
        foreach (var host in _hosts)
            await Founder.AddRowAsync(host.NodeId);
        foreach (var host in _hosts.Skip(1))
            await host.StartAsync([Founder]);
        await UntilVotersAsync([.. _hosts]);
        await Eventually.True("all rows show the addresses", () => _hosts.TrueForAll(host =>
            _hosts.TrueForAll(other => host.Store.Current.Node(other.NodeId)?.ManagerAddress == other.Address)));
    }

    /// <summary>Waits until each of these hosts sees exactly these hosts as voters.</summary>
    private static async Task UntilVotersAsync(params ManagerHost[] hosts)
    {
        var expected = hosts.Select(host => host.Member).Order().ToArray();
        await Eventually.TrueAsync(
            () => hosts.All(host => host.Node.Status.Membership is var members
                && members.Members.Select(member => member.Id).SequenceEqual(expected) && members.Voters() == hosts.Length),
            "these are the voters",
            () => string.Join('\n', hosts.Select(host => string.Join(", ", host.Node.Status.Membership.Members))));
    }
}
