namespace Orchestrator.Control.Services;

/// <summary>How many more replicas a <see cref="RollingUpdate"/> may begin to replace now.</summary>
/// <param name="Slots">the update's parallelism minus the replicas in progress; may be negative</param>
/// <param name="Repairs">extra replacements beyond the parallelism, which only unready tasks may use</param>
/// <param name="Canaries">how many more outdated replicas may be updated before the canaries must be promoted</param>
internal readonly record struct UpdateBudget(long Slots, long Repairs, long Canaries)
{
    public static UpdateBudget Of(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        // An ordered service (a StatefulSet) finishes scaling down first, so that only one member is down at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            return new(0, 0, progress.CanariesLeft);
        var suspended = replicas.Count(replica => replica.Phase == ReplacementPhase.Suspended); // as for a backup
        var free = progress.Parallelism - CountInProgress(plan, progress, replicas) - suspended;
        return new(free, Repairs: CountBlockedStops(plan, progress, replicas), progress.CanariesLeft);
    }

    /// <summary>Whether the replica may be replaced now. An idle one, whose task is not running, always may.</summary>
    public bool Allows(TaskReplacement replica)
    {
        if (replica.Phase == ReplacementPhase.Idle)
            return true;
        if (replica.Cause == StopCause.Update && Canaries <= 0)
            return false;
        var isUnready = replica.Phase == ReplacementPhase.NeedsRepair;
        return Slots + (isUnready ? Repairs : 0) > 0;
    }

    /// <summary>The budget that remains after the replica gets its replacement task.</summary>
    public UpdateBudget After(TaskReplacement replica, UpdateProgress progress)
    {
        if (replica.Phase != ReplacementPhase.Idle)
            return new(Slots - 1, Repairs, replica.Cause == StopCause.Update ? Canaries - 1 : Canaries);
        // Replacing an idle replica is free, unless it writes to a volume: a database could lose its quorum if a second
        // replica stopped. A StatefulSet pod that awaits its turn to start stays free, as the update must not await it.
        var usesParallelism = progress.IsSingleWriter(replica.Old) && !progress.AwaitsOrderedStart(replica.Old);
        return usesParallelism ? this with { Slots = Slots - 1 } : this;
    }

    /// <summary>Counts the replicas being updated or moved, except those for which no node has capacity.</summary>
    private static int CountInProgress(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var moves = replicas.Where(r => r is { Cause: not StopCause.Update, Replacement.Status.IsServing: false });
        var inProgress = plan.Active.Where(progress.IsUpdating).Concat(moves.Select(replica => replica.Old));
        var oldTasks = Array.ConvertAll(replicas, replica => replica.Old);
        var unschedulable = UpdateDeadlocks.UnschedulableSlots(plan, progress, oldTasks);
        return inProgress.Select(task => task.SlotKey).Except(unschedulable).Count();
    }

    /// <summary>Breaks a deadlock in a start-first update. An old task holds ports or resources that its replacement
    /// needs, but the disruption budget forbids its stop while another task is unready. That unready task cannot be
    /// replaced, because the blocked replica uses up the parallelism. So each blocked stop allows one repair.</summary>
    private static int CountBlockedStops(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var mustStopEarly = Array.FindAll(
            replicas, item => item.Phase == ReplacementPhase.BlocksReplacement && !progress.StopsFirst(item.Old));
        if (mustStopEarly.Length == 0)
            return 0;
        var disruptionCheck = plan.NewBudgetCheck();
        return mustStopEarly.Count(replica => disruptionCheck.ReasonToWait([replica.Old], replica.Cause) is not null);
    }
}
