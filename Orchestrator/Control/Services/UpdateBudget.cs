namespace Orchestrator.Control.Services;

/// <summary>How many more replicas a <see cref="RollingUpdate"/> may begin to replace now. This limit comes from
/// the update's own settings. A disruption budget is a separate limit, which is checked for each stop.</summary>
/// <param name="Parallelism">the unused parallelism: its limit minus the replicas in progress; may be negative</param>
/// <param name="BlockedStops">stops blocked by a disruption budget; each lets one more unready task be replaced</param>
/// <param name="Canaries">how many more outdated replicas may be updated before the canaries must be promoted</param>
internal readonly record struct UpdateBudget(long Parallelism, long BlockedStops, long Canaries)
{
    public static UpdateBudget Of(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        // An ordered service (a StatefulSet) finishes scaling down first, so that only one member is down at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            return new(0, 0, progress.Canaries.Remaining);
        // A replica that is stopped for a volume backup, restore or move uses parallelism too.
        var suspended = replicas.Count(replica => replica.Phase == ReplacementPhase.Suspended);
        var unusedParallelism = progress.Update.Parallelism - CountInProgress(plan, progress, replicas) - suspended;
        return new(unusedParallelism, CountBlockedStops(plan, progress, replicas), progress.Canaries.Remaining);
    }

    public bool Allows(TaskReplacement replica)
    {
        if (replica.Phase == ReplacementPhase.NotRunning) // replacing its task causes no downtime
            return true;
        if (replica.Cause == StopCause.Update && Canaries <= 0)
            return false;
        var isUnready = replica.Phase == ReplacementPhase.Unready;
        return Parallelism + (isUnready ? BlockedStops : 0) > 0;
    }

    public UpdateBudget After(TaskReplacement replica, UpdateProgress progress)
    {
        if (replica.Phase != ReplacementPhase.NotRunning)
            return new(Parallelism - 1, BlockedStops, replica.Cause == StopCause.Update ? Canaries - 1 : Canaries);
        // A task that is not running never waits for parallelism. Replacing it uses parallelism only if both hold:
        // 1. It is a volume's single writer. A database could lose its quorum if a running replica stopped too.
        // 2. It is not a StatefulSet pod that waits for lower ordinals. Those may need the update in order to start.
        var usesParallelism = progress.Update.IsSingleWriter(replica.Old)
            && !progress.Pace.AwaitsOrderedStart(replica.Old);
        return usesParallelism ? this with { Parallelism = Parallelism - 1 } : this;
    }

    /// <summary>Counts the replicas whose new task the update still waits for, and the moving replicas. A replica is
    /// moving if it is replaced for another cause, such as a drain, and its replacement does not serve yet.</summary>
    private static int CountInProgress(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var moves = replicas.Where(r => r is { Cause: not StopCause.Update, Replacement.Status.IsServing: false });
        var inProgress = plan.Active.Where(progress.Pace.IsUpdating).Concat(moves.Select(replica => replica.Old));
        // A surplus replica has no old task and fits no node, like a third replica with a host port on two nodes. It
        // does not count, because the update has not made it unavailable.
        var surplusSlots = UpdateDeadlocks.SurplusSlots(plan, progress, replicas);
        return inProgress.Select(task => task.SlotKey).Except(surplusSlots).Count();
    }

    /// <summary>Breaks a deadlock in a start-first update. Task A must stop to free a port for its replacement, but the
    /// disruption budget forbids that while task B is unready. B cannot be replaced either, because A uses up the
    /// parallelism. So each task like A lets one more unready task be replaced.</summary>
    private static int CountBlockedStops(TaskPlan plan, UpdateProgress progress, TaskReplacement[] replicas)
    {
        var mustStopEarly = Array.FindAll(
            replicas, item => item.Phase == ReplacementPhase.BlocksReplacement && !progress.Order.StopsFirst(item.Old));
        if (mustStopEarly.Length == 0)
            return 0;
        var disruptionCheck = plan.NewBudgetCheck();
        return mustStopEarly.Count(replica => disruptionCheck.ReasonToWait([replica.Old], replica.Cause) is not null);
    }
}
