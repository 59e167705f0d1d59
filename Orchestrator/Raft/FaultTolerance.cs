using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft;

public static class FaultTolerance
{
    /// <summary>How many more voters can fail without loss of quorum; negative if it is already lost.</summary>
    public static int Of(Membership membership, Func<Member, bool> isReachable) =>
        membership.Members.Count(member => member.IsVoter && isReachable(member)) - membership.Quorum();
}
