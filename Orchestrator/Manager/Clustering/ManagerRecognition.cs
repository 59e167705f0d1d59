using Orchestrator.Raft;

namespace Orchestrator.Manager.Clustering;

/// <summary>Whether a node is currently a manager. Its certificate outlives a demotion or removal.</summary>
internal static class ManagerRecognition
{
    /// <remarks>Only a member that knows the leader can be sure. Without a leader, every node is accepted: this member
    /// may be too far behind to know a new manager, which may even be the current leader.</remarks>
    public static bool IsManager(MemberStatus status, StateSnapshot state, NodeId node) =>
        IsMember(status, node)
        || status.LeaderMember is null
        || state.Node(node)?.Spec.Role == NodeRole.Manager;

    /// <summary>True until the removal is committed: until then, the group may still need the member.</summary>
    public static bool IsMember(MemberStatus status, NodeId node) =>
        status.Membership.Members.Concat(status.Committed.Members).Any(member => member.Node == node.Value);
}
