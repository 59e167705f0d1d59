using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

internal static class GroupMapper
{
    public static ManagerStatusDto Status(GroupStatus group, GroupMember member) => new()
    {
        Leader = member.Node == group.Leader,
        Reachability = member.IsReachable ? "reachable" : "unreachable",
        Addr = member.Address,
        Problem = Wire.OrNull(member.Problem),
    };

    public static RemoteManagerDto Remote(GroupMember member) =>
        new() { NodeId = member.Node.Value, Addr = member.Address };

    public static RemoteManagerDto Remote(RemoteManager manager) =>
        new() { NodeId = manager.Id?.Value ?? "", Addr = manager.Address };

    public static QuorumDto Quorum(GroupStatus group) => new()
    {
        Voters = group.Voters,
        Reachable = group.ReachableVoters,
        Learners = group.Members.Length - group.Voters,
        Margin = group.FaultTolerance,
    };
}
