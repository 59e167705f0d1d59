using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

public static class QuorumMargin
{
    /// <summary>How many more voters can fail without loss of quorum; negative if it is already lost.</summary>
    public static int Of(Membership membership, Func<Member, bool> isReachable)
    {
        var reachable = membership.Members.Count(member => member.Votes && isReachable(member));
        return reachable - membership.Quorum();
    }
}
