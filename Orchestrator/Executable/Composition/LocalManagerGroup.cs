using Orchestrator.Control.Store;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Composition;

/// <summary>This manager's view of the Raft group, based on its own connections.</summary>
internal sealed class LocalManagerGroup(RaftNode node, StateStore store) : IManagerGroup
{
    private const string NotConnectedYet = "this manager has not tried to connect to that member yet";

    public GroupStatus Status => Of(node.Status, store.Current);

    public Task RotateKeyAsync(CancellationToken ct) => node.RotateKeyAsync(ct);

    public async Task<string?> TransferLeadershipAsync(CancellationToken ct)
    {
        try
        {
            if (node.Status.Role == RaftRole.Leader)
                await new MembershipChanges(node).TransferLeadershipAsync(MemberId.None, ct);
            return null;
        }
        catch (MembershipException e)
        {
            return e.Message;
        }
    }

    internal static GroupStatus Of(MemberStatus view, StateSnapshot state) => new()
    {
        Leader = view.LeaderMember is { } leader ? new NodeId(leader.Node) : null,
        Members = [.. view.Membership.Members.Select(member => ToGroupMember(view, member, state))],
        FaultTolerance = FaultTolerance.Of(view.Membership, member => PeerStatusOf(view, member).IsReachable),
    };

    private static GroupMember ToGroupMember(MemberStatus view, Member member, StateSnapshot state)
    {
        var id = new NodeId(member.Node);
        // The first manager has no Raft address until a peer needs one, so use its node record.
        var address = member.Address.Length > 0 ? member.Address : state.Node(id)?.ManagerAddress ?? "";
        var link = PeerStatusOf(view, member);
        return new GroupMember(id, address, member.IsVoter, link.IsReachable, link.Problem) { Format = link.Format };
    }

    /// <summary>This member counts itself as unreachable if it has lost data, or its disk is stalled.</summary>
    private static PeerStatus PeerStatusOf(MemberStatus view, Member member) => member.Id == view.Self
        ? new PeerStatus(member, view.LastIndex, view.Problem.Length == 0, view.Problem) { Format = view.Format }
        : view.Peers.FirstOrDefault(peer => peer.Member.Id == member.Id)
            ?? new PeerStatus(member, 0, IsReachable: false, NotConnectedYet);
}
