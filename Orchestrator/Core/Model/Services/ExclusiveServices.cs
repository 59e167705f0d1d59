using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Core.Model;

/// <summary>
/// Exclusive services run at most one task per slot, even during a partition. A node that loses contact with the
/// leader stops (fences) such tasks itself, and the managers replace them only afterwards.
/// </summary>
public static class ExclusiveServices
{
    /// <summary>How long an exclusive task keeps running after the last request that a leader responded to.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    /// <summary>Extra time, beyond the stop grace period, for a node that is busy when the lease expires.</summary>
    public static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    /// <summary>Whether the managers must never run a slot's old and new task at the same time. This holds for
    /// exclusive services, and for StatefulSets even if they are not exclusive, and so not fenced.</summary>
    public static bool IsOnePerSlot(ServiceSpec spec) => ServiceOptions.Exclusive.Of(spec) || IsStatefulSet(spec);

    /// <summary>Whether the service is exclusive by the user's choice, not by a stored default.</summary>
    public static bool IsRequested(ServiceSpec spec) =>
        ServiceOptions.Exclusive.Of(spec) && !ImplicitExclusiveLabel.AppliesTo(spec);

    public static ImmutableSortedDictionary<string, string> RequestedLabels(ServiceSpec spec) =>
        ImplicitExclusiveLabel.AppliesTo(spec) ? spec.Labels.Remove(ServiceOptions.Exclusive.Label) : spec.Labels;

    public static bool IsStatefulSet(ServiceSpec spec) => spec.Labels.TryGetValue(WorkloadLabels.Origin, out var origin)
        && origin.StartsWith("StatefulSet/", StringComparison.Ordinal);

    internal static string? Conflict(ServiceSpec spec) =>
        OrderError("UpdateConfig", spec.Update) ?? OrderError("RollbackConfig", spec.Rollback);

    private static string? OrderError(string field, UpdatePolicy? policy) => policy?.Order == UpdateOrder.StartFirst
        ? $"{field}.Order: start-first briefly runs two tasks in a slot, but label {ServiceOptions.Exclusive.Label} "
            + "allows only one: use stop-first, or remove the label"
        : null;
}
