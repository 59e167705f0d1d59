using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>Checks that the cluster keeps its quorum without a given manager. Pure.</summary>
internal static class ManagerLoss
{
    /// <summary>Returns the demotion's preconditions: the other managers must remain managers.</summary>
    /// <param name="force">allow a loss of quorum</param>
    /// <exception cref="ApiException">the node is the last manager, or the quorum would be lost</exception>
    public static IEnumerable<Change> Preconditions(StateSnapshot state, GroupStatus group, Node node, bool force)
    {
        var others = state.Nodes.Values
            .Where(other => other.Spec.Role == NodeRole.Manager && other.Id != node.Id)
            .ToArray();
        if (others.Length == 0)
            throw ApiException.Bad(NodeRoleErrors.LastToDemote);
        // Managers that are being demoted do not count, even if they are still Raft members.
        var voters = RemainingVoters.Of(group, member => others.Any(other => other.Id == member.Node));
        if (group.MemberOf(node.Id) is { IsVoter: true })
            RequireQuorum(node, voters, force);
        return others.Select(Change.Precondition);
    }

    private static void RequireQuorum(Node node, RemainingVoters voters, bool force)
    {
        if (voters.All == 0)
            throw ApiException.Bad($"{NodeRoleErrors.LastToDemote}: the other managers cannot vote yet. Wait until "
                + "they have caught up and node ls shows them as managers");
        if (voters.FaultTolerance < 0 && !force)
            throw ApiException.Bad("can't remove member from the raft: this would result in a loss of quorum: without "
                + $"node {node.Id}, {voters.Reachable} of the {voters.All} remaining managers are reachable, and "
                + $"{voters.Quorum} are needed for a quorum. Bring managers back first, or demote an unreachable one; "
                + "use swarmnet node demote --force only if the unreachable managers will never return");
    }
}
