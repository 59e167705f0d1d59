using Orchestrator.Utilization;

namespace Orchestrator.Api;

/// <summary>The leader's view of current usage, on any manager.</summary>
public interface IUsageSource
{
    /// <returns><see cref="UsageSnapshot.Empty"/> if the leader is older or does not respond in time</returns>
    Task<UsageSnapshot> ReadAsync(CancellationToken ct);
}
