using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>The delay before tasks of a down node are replaced. A service's label overrides the cluster's.</summary>
public static class Rescheduling
{
    /// <returns>null if the tasks are never replaced</returns>
    public static TimeSpan? Of(ServiceSpec spec, ClusterSpec? cluster) =>
        !ServiceOptions.Reschedule.IsSet(spec)
        && cluster?.Labels.GetValueOrDefault(LabelNames.RescheduleAfter) is { } text
        && OptionTypes.DurationOrNever.Parse(text) is (var delay, null)
            ? delay
            : ServiceOptions.Reschedule.Of(spec);

    /// <returns>an error message, or null if the cluster's label is absent or valid</returns>
    public static string? ProblemOf(ClusterSpec spec) =>
        spec.Labels.TryGetValue(LabelNames.RescheduleAfter, out var text)
        && OptionTypes.DurationOrNever.Parse(text).Expected is { } expected
            ? $"label {LabelNames.RescheduleAfter}: invalid value '{text}': expected {expected}"
            : null;
}
