namespace Orchestrator.Core.Primitives;

public static class ReadBarriers
{
    /// <returns>false on timeout: the local state may be stale</returns>
    /// <exception cref="ProposalException">no leader can confirm the read</exception>
    public static async ValueTask<bool> TryReadBarrierAsync(
        this IProposer proposer, TimeSpan limit, TimeProvider clock, CancellationToken ct)
    {
        using var deadline = new Deadline(limit, clock, ct);
        try
        {
            await proposer.ReadBarrierAsync(deadline.Token);
            return true;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false;
        }
    }
}
