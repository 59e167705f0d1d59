using Orchestrator.Core.StoredData;

namespace Orchestrator.NodeAgent.StoredData;

/// <summary>Completes the assignments that an agent saved under a leader of version 0.5 or earlier. A restarted agent
/// starts their tasks before it reaches a manager.</summary>
internal static class SavedAssignments
{
    /// <summary>For an assignment without <see cref="Assignment.Claims"/>.</summary>
    public static ImmutableArray<WriterClaim> DefaultClaimsOf(ContainerSpec container) =>
        UnstoredDefaults.Of(new() { Name = "", Template = new() { Container = container } }).Claims;
}
