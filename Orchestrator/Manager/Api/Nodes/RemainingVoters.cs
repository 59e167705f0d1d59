using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

/// <summary>The voters that would remain after a removal, as seen from this manager.</summary>
internal readonly record struct RemainingVoters(int All, int Reachable)
{
    public int Quorum => (All / 2) + 1;

    /// <summary>How many more voters may fail; negative means loss of quorum.</summary>
    public int FaultTolerance => Reachable - Quorum;

    public string Text => $"{All} {(All == 1 ? "manager" : "managers")} would remain, {Reachable} reachable: "
        + FaultTolerance switch
        {
            < 0 => $"{Quorum} are needed for a quorum",
            0 => "none may fail",
            _ => $"{FaultTolerance} may fail",
        } + ". ";

    public static RemainingVoters Of(GroupStatus group, Func<GroupMember, bool> stays)
    {
        var left = group.Members.Where(member => member.IsVoter && stays(member)).ToArray();
        return new RemainingVoters(left.Length, left.Count(member => member.IsReachable));
    }
}
