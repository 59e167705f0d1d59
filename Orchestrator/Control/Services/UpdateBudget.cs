namespace Orchestrator.Control.Services;

/// <summary>How many more replicas a <see cref="RollingUpdate"/> may begin to replace now.</summary>
/// <param name="Slots">the unused parallelism: its limit minus the replicas in progress; may be negative</param>
/// <param name="Repairs">how many unready tasks may be replaced beyond that limit, to break a deadlock</param>
/// <param name="Canaries">how many more outdated replicas may be updated before the canaries must be promoted</param>
internal readonly record struct UpdateBudget(long Slots, long Repairs, long Canaries)
{
    public static UpdateBudget Of(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        // An ordered service (a StatefulSet) finishes scaling down first, so that only one member is down at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            return new(0, 0, progress.CanariesLeft);
        var suspended = replicas.Count(replica => replica.Phase == ReplacementPhase.Suspended); // as for a backup
        var unusedParallelism = progress.Parallelism - CountInProgress(plan, progress, replicas) - suspended;
        return new(unusedParallelism, Repairs: CountBlockedStops(plan, progress, replicas), progress.CanariesLeft);
    }

    public bool Allows(TaskReplacement replica)
    {
        if (replica.Phase == ReplacementPhase.Idle) // its task is not running, so replacing it causes no downtime
            return true;
        if (replica.Cause == StopCause.Update && Canaries <= 0)
            return false;
        var isUnready = replica.Phase == ReplacementPhase.NeedsRepair;
        return Slots + (isUnready ? Repairs : 0) > 0;
    }

    public UpdateBudget After(TaskReplacement replica, UpdateProgress progress)
    {
        if (replica.Phase != ReplacementPhase.Idle)
            return new(Slots - 1, Repairs, replica.Cause == StopCause.Update ? Canaries - 1 : Canaries);
        // A replica that is not running counts only if it writes to a volume: a database could lose its quorum if a
        // second replica stopped. A StatefulSet pod that waits for lower ordinals to start never counts, because the
        // update would stall behind it.
        var usesParallelism = progress.IsSingleWriter(replica.Old) && !progress.AwaitsOrderedStart(replica.Old);
        return usesParallelism ? this with { Slots = Slots - 1 } : this;
    }

    /// <summary>Counts the replicas being updated or moved, except those for which no node has capacity.</summary>
    private static int CountInProgress(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var moves = replicas.Where(r => r is { Cause: not StopCause.Update, Replacement.Status.IsServing: false });
        var inProgress = plan.Active.Where(progress.IsUpdating).Concat(moves.Select(replica => replica.Old));
        var oldTasks = Array.ConvertAll(replicas, replica => replica.Old);
        var unschedulableReplicas = UpdateDeadlocks.UnschedulableSlots(plan, progress, oldTasks);
        return inProgress.Select(task => task.SlotKey).Except(unschedulableReplicas).Count();
    }

    /// <summary>Breaks a deadlock in a start-first update. An old task holds ports or resources that its replacement
    /// needs, but the disruption budget forbids its stop while another task is unready. That unready task cannot be
    /// replaced, because the blocked replica uses up the parallelism. So each blocked stop raises the limit.</summary>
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
