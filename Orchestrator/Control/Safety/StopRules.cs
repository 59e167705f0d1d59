using static Orchestrator.Control.Safety.BudgetRule;

namespace Orchestrator.Control.Safety;

/// <summary>How a stop treats <c>--max-unavailable</c> and disruption budgets (as in a PodDisruptionBudget).</summary>
internal enum BudgetRule
{
    Ignored,

    /// <summary>The budget is violated only if no other task can be stopped instead.</summary>
    Preferred,

    /// <summary>A budget of 0 counts as 1. Otherwise the change could never proceed.</summary>
    AtLeastOne,

    Strict,
}

/// <summary>Limits concurrent stops in a service without a budget, or across one database's services.</summary>
internal enum StopConcurrency
{
    None,

    /// <summary>The parallelism of the service's updates.</summary>
    Parallelism,

    /// <summary>A replica stops only while all others are ready. An update may stop an unready task freely, in order to
    /// repair it. A backup or a volume move repairs nothing, so this limit also protects starting tasks.</summary>
    OneByOne,
}

/// <param name="WaitsForRestore">a task that is loading a database dump keeps running</param>
/// <param name="PrimaryLast">the primary stops after all affected standbys</param>
/// <param name="IsFailure">the task's exit counts against restart attempts, backoff limits and updates</param>
internal readonly record struct StopRule(
    BudgetRule Budget = Ignored, StopConcurrency StopConcurrency = StopConcurrency.None,
    bool WaitsForRestore = false, bool PrimaryLast = false, bool IsFailure = false)
{
    public bool MayWait =>
        Budget >= AtLeastOne || StopConcurrency != StopConcurrency.None || WaitsForRestore || PrimaryLast;

    /// <summary>Only the rule for backups and volume moves stops replicas one by one.</summary>
    public bool IsBackupOrMove => StopConcurrency == StopConcurrency.OneByOne;
}

internal static class StopRules
{
    public static StopRule Of(StopCause cause) => cause switch
    {
        StopCause.Update => new(AtLeastOne, StopConcurrency.Parallelism, WaitsForRestore: true, PrimaryLast: true),
        StopCause.Constraints => new(AtLeastOne, StopConcurrency.Parallelism, WaitsForRestore: true, PrimaryLast: true),
        StopCause.Drain => new(Strict, StopConcurrency.Parallelism, WaitsForRestore: true, PrimaryLast: true),
        StopCause.Rebalancing => new(Strict, StopConcurrency.Parallelism, WaitsForRestore: true, PrimaryLast: true),
        StopCause.VolumeCopy => new(Strict, StopConcurrency.OneByOne, WaitsForRestore: true),
        // A restored replica of a database may not become ready before the others are restored.
        StopCause.Restore => new(AtLeastOne, WaitsForRestore: true),
        StopCause.Capacity => new(AtLeastOne, WaitsForRestore: true), // the node has less than its tasks have reserved
        // As in Kubernetes, a priority overrides a budget only if there are no other victims.
        StopCause.Preemption => new(Preferred, WaitsForRestore: true),

        // Otherwise, the kernel's OOM killer would kill a task.
        StopCause.MemoryPressure => new(WaitsForRestore: true),
        // The user has named these tasks, or their slots are no longer wanted.
        StopCause.Deletion or StopCause.ScaleDown or StopCause.Removal => new(WaitsForRestore: true),
        StopCause.Duplicate => new(WaitsForRestore: true), // another task fills the slot

        // Delaying these stops would not preserve availability.
        StopCause.NodeLost or StopCause.RunEnded or StopCause.VolumeCutover => new(),
        StopCause.OwnerStopped => new(), // the task whose network or volumes this task shares has stopped
        // The task uses an outdated copy of its volume, so any further write would be lost.
        StopCause.OutdatedCopy => new(),
        StopCause.ForcedDrain => new(),

        StopCause.Exited => new(IsFailure: true),
        StopCause.HostEvent or StopCause.Unknown => new(), // a reboot, for example, is not a failure of the task
    };
}
