using Orchestrator.Control.Store;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Upgrades;

/// <summary>When the cluster's log format rises, and how far.</summary>
public sealed class FormatUpgradeTests
{
    /// <param name="others">the log format of each other manager; 0: no inbound connection; prefix -: this manager's
    /// messages do not reach it</param>
    [TestCase(20, "", 4, 20, Description = "a manager alone")]
    [TestCase(20, "20 20", 4, 20)]
    [TestCase(20, "20 4", 4, null)]
    [TestCase(20, "20 19", 9, null, Description = "no migration stops halfway")]
    [TestCase(20, "20 0", 4, null)]
    [TestCase(20, "20 -20", 4, null)]
    [TestCase(20, "20 20", 20, null)]
    [TestCase(20, "21 21", 20, null, Description = "the leader itself is the older one")]
    [TestCase(22, "21 24", 4, 21, Description = "as far as all know")]
    [TestCase(22, "21 24", 21, null)]
    public void The_cluster_format_is_the_newest_common_format(int own, string others, int format, int? expected) =>
        Assert.That(FormatUpgrade.Next(Status(own, others), State(format, "n1")), Is.EqualTo(expected));

    [Test]
    public void A_cluster_that_is_still_being_created_keeps_its_format() =>
        Assert.That(FormatUpgrade.Next(Status(20, ""), State(4, "a former manager")), Is.Null);

    [Test]
    public void A_member_without_a_peer_status_blocks_a_format_change() =>
        Assert.That(FormatUpgrade.Next(Status(20, "20") with { Peers = [] }, State(4, "n1")), Is.Null);

    private static MemberStatus Status(int own, string others)
    {
        var peers = others.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select((format, at) => new PeerStatus(
            new Member(new MemberId((ulong)at + 2), $"n{at + 2}", "", IsVoter: at == 0), 0, format[0] != '-', "")
        {
            Format = int.Parse(format.TrimStart('-'), null),
        }).ToArray();
        var self = new Member(new MemberId(1), "n1", "", IsVoter: true);
        return new MemberStatus
        {
            Self = self.Id, Format = own, Peers = [.. peers],
            Membership = new Membership { Incarnation = 1, Members = [self, .. peers.Select(peer => peer.Member)] },
        };
    }

    private static StateSnapshot State(int format, string node)
    {
        var store = new StateStore();
        store.Apply(1, new Transaction { Format = format, Changes = [Change.Create(new Node { Id = new NodeId(node) })] });
        return store.Current;
    }
}
