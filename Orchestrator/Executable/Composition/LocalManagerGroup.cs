using Orchestrator.Control.Store;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Composition;

/// <summary>This manager's view of the Raft group, based on its own connections.</summary>
internal sealed class LocalManagerGroup(RaftNode node, StateStore store) : IManagerGroup
{
    private const string NotYet = "this manager has not tried to connect to that member yet";

    public GroupStatus Status => Of(node.Status, store.Current);

    public Task RotateKeyAsync(CancellationToken ct) => node.RotateKeyAsync(ct);

    internal static GroupStatus Of(MemberStatus seen, StateSnapshot state) => new()
    {
        Leader = seen.LeaderMember is { } leader ? new NodeId(leader.Node) : null,
        Members = [.. seen.Membership.Members.Select(member => Show(seen, member, state))],
        Margin = QuorumMargin.Of(seen.Membership, member => Link(seen, member).IsReachable),
    };

    private static GroupMember Show(MemberStatus seen, Member member, StateSnapshot state)
    {
        var id = new NodeId(member.Node);
        // The first manager has no Raft address until a peer needs one, so use its node record.
        var address = member.Address.Length > 0 ? member.Address : state.Node(id)?.ManagerAddress ?? "";
        var link = Link(seen, member);
        return new GroupMember(id, address, member.Votes, link.IsReachable, link.Problem) { Format = link.Format };
    }

    /// <summary>A member that lost data does not participate even if reachable. Only that member knows.</summary>
    private static PeerStatus Link(MemberStatus seen, Member member) => member.Id == seen.Self
        ? new PeerStatus(member, seen.LastIndex, seen.LostData.Length == 0, seen.LostData) { Format = seen.Format }
        : seen.Peers.FirstOrDefault(peer => peer.Member.Id == member.Id)
            ?? new PeerStatus(member, 0, IsReachable: false, NotYet);
}
