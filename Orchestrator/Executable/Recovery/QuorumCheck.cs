using Orchestrator.Manager.Api;

namespace Orchestrator.Executable.Recovery;

internal static class QuorumCheck
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Whether the cluster works with the help of other managers.</summary>
    public static async Task<bool> HasQuorumWithOthersAsync(ManagerContext manager, NodeId self, CancellationToken ct)
    {
        if (manager.Group.Status is { Leader: not null, FaultTolerance: >= 0, ReachableVoters: > 1 })
            return true;
        try
        {
            // A follower's view may lag, as right after its promotion. A read barrier succeeds only with a quorum.
            return await manager.Proposer.TryReadBarrierAsync(BarrierTimeout, manager.Time, ct)
                && manager.Group.Status is { Leader: { } leader } && leader != self;
        }
        catch (ProposalException)
        {
            return false;
        }
    }
}
