using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Clustering;

/// <summary>Which nodes count as managers, regardless of their certificates.</summary>
public sealed class ManagerRecognitionTests
{
    private static readonly Member Self = new(new MemberId(1), "self", "", IsVoter: true);
    private static readonly Member Other = new(new MemberId(2), "other", "", IsVoter: true);
    private static readonly Membership Both = new() { Incarnation = 7, Members = [Self, Other] };
    private static readonly Membership Alone = Both.Remove(Other.Id);

    [TestCase(NodeRole.Manager, true)]
    [TestCase(NodeRole.Worker, false)]
    [TestCase(null, false)]
    public void A_non_member_has_the_role_in_its_node_row(NodeRole? role, bool expected) =>
        Assert.That(Has(Status(Alone, Alone), role), Is.EqualTo(expected));

    [Test]
    public void A_member_is_a_manager_until_its_removal_is_committed()
    {
        Assert.That(Has(Status(Both, Both), NodeRole.Worker), Is.True);
        Assert.That(Has(Status(Alone, Both), NodeRole.Worker), Is.True);
        Assert.That(Has(Status(Both, Alone), null), Is.True);
    }

    [Test]
    public void A_manager_without_a_known_leader_may_be_stale_and_rejects_no_peer()
    {
        Assert.That(Has(Status(Alone, Alone) with { Leader = MemberId.None }, null), Is.True);
        Assert.That(Has(Status(Alone, Alone) with { Leader = new MemberId(99) }, NodeRole.Worker), Is.True);
    }

    private static MemberStatus Status(Membership now, Membership committed) =>
        new() { Self = Self.Id, Leader = Self.Id, Membership = now, Committed = committed };

    private static bool Has(MemberStatus status, NodeRole? role)
    {
        var store = new StateStore();
        if (role is { } known)
        {
            var row = new Node { Id = new NodeId(Other.Node), Spec = new NodeSpec { Role = known } };
            store.Apply(1, RecordSerializer.Serialize(Transaction.Of(Change.Create(row))));
        }
        return ManagerRecognition.IsManager(status, store.Current, new NodeId(Other.Node));
    }
}
