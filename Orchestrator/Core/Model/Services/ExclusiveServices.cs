using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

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

    /// <summary>Whether the service is exclusive by the user's choice, not by a client's default before 0.4.</summary>
    public static bool IsRequested(ServiceSpec spec) => ServiceOptions.Exclusive.Of(spec) && !IsSetByOldClient(spec);

    public static ImmutableSortedDictionary<string, string> RequestedLabels(ServiceSpec spec) =>
        IsSetByOldClient(spec) ? spec.Labels.Remove(ServiceOptions.Exclusive.Label) : spec.Labels;

    public static bool IsStatefulSet(ServiceSpec spec) => spec.Labels.TryGetValue(WorkloadLabels.Origin, out var origin)
        && origin.StartsWith("StatefulSet/", StringComparison.Ordinal);

    /// <summary>Clients before 0.4 add the exclusive label to every StatefulSet without a PersistentVolumeClaim, which
    /// becomes a volume with no driver. They are recognized by the missing <see cref="ServiceOptions.Reschedule"/>
    /// option, which later clients always set on such a StatefulSet.</summary>
    private static bool IsSetByOldClient(ServiceSpec spec) =>
        IsStatefulSet(spec) && !ServiceOptions.Reschedule.IsSet(spec)
        && !spec.Template.AllMounts().Any(
            mount => mount is { Type: MountType.Volume, Volume: null or { Driver: null } });

    internal static string? Conflict(ServiceSpec spec) =>
        OrderError("UpdateConfig", spec.Update) ?? OrderError("RollbackConfig", spec.Rollback);

    private static string? OrderError(string field, UpdatePolicy? policy) => policy?.Order == UpdateOrder.StartFirst
        ? $"{field}.Order: start-first briefly runs two tasks in a slot, but label {ServiceOptions.Exclusive.Label} "
            + "allows only one: use stop-first, or remove the label"
        : null;
}
