using Orchestrator.Model.Options;

namespace Orchestrator.Model;

/// <summary>
/// A label of the service: of each slot one task runs at most, even when its node is cut off. A node that no leading
/// manager answers stops such tasks by itself, and the managers replace them only after that.
/// </summary>
public static class Exclusiveness
{
    /// <summary>How long such a task runs on after the last question that a leading manager has answered.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    /// <summary>For a node that is busy when the time has come, beside the grace period of the stop.</summary>
    public static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    internal static string? Conflict(ServiceSpec spec) =>
        spec.Update?.Order == UpdateOrder.StartFirst ? StartFirstError("UpdateConfig")
        : spec.Rollback?.Order == UpdateOrder.StartFirst ? StartFirstError("RollbackConfig")
        : null;

    private static string StartFirstError(string field) =>
        $"{field}.Order: start-first briefly runs two tasks in a slot, but label {ServiceOptions.Exclusive.Label} "
        + "allows only one: use stop-first, or remove the label";
}
