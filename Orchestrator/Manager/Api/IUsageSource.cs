using Orchestrator.Control.Usage;

namespace Orchestrator.Manager.Api;

/// <summary>The leader's view of current usage, on any manager.</summary>
public interface IUsageSource
{
    /// <returns><see cref="UsageSnapshot.Empty"/> on timeout</returns>
    Task<UsageSnapshot> ReadAsync(CancellationToken ct);
}
