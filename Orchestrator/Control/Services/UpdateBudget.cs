namespace Orchestrator.Control.Services;

/// <summary>How many more slots (replicas) of a <see cref="RollingUpdate"/> may get a replacement task now.</summary>
/// <param name="Slots">the parallelism minus the slots in progress; may be negative</param>
/// <param name="Repairs">extra slots beyond the parallelism, which may only be used to replace unready tasks</param>
/// <param name="Canaries">how many more outdated slots may be updated before the canaries must be promoted</param>
internal readonly record struct UpdateBudget(long Slots, long Repairs, long Canaries)
{
    public static UpdateBudget Of(TaskPlan plan, UpdateProgress progress, TaskReplacement[] slots)
    {
        // An ordered service (a StatefulSet) finishes scaling down first, so that only one member is down at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            return new(0, 0, progress.CanariesLeft);
        var suspended = slots.Count(slot => slot.Phase == ReplacementPhase.Suspended); // for a backup or restore
        var free = progress.Parallelism - CountInProgress(plan, progress, slots) - suspended;
        return new(free, CountBlockedStops(plan, progress, slots), progress.CanariesLeft);
    }

    /// <summary>Whether the slot may be replaced now. An idle slot (its old task is not running) always may.</summary>
    public bool Allows(TaskReplacement slot)
    {
        if (slot.Phase == ReplacementPhase.Idle)
            return true;
        if (slot.Cause == StopCause.Update && Canaries <= 0)
            return false;
        return Slots + (slot.Phase == ReplacementPhase.NeedsRepair ? Repairs : 0) > 0;
    }

    /// <summary>The remaining allowance after the slot gets its replacement.</summary>
    public UpdateBudget After(TaskReplacement slot, UpdateProgress progress)
    {
        if (slot.Phase != ReplacementPhase.Idle)
            return this with { Slots = Slots - 1, Canaries = slot.Cause == StopCause.Update ? Canaries - 1 : Canaries };
        // An idle database replica counts against the parallelism: stopping a second one could lose the quorum.
        var isDatabaseReplica = progress.IsSingleWriter(slot.Old) && !progress.AwaitsOrderedStart(slot.Old);
        return isDatabaseReplica ? this with { Slots = Slots - 1 } : this;
    }

    /// <summary>Counts the slots being updated or moved, except those for which no node has capacity.</summary>
    private static int CountInProgress(TaskPlan plan, UpdateProgress progress, TaskReplacement[] slots)
    {
        var moves = slots.Where(slot => slot is { Cause: not StopCause.Update, Replacement.Status.IsServing: false });
        var inProgress = plan.Active.Where(progress.IsUpdating).Concat(moves.Select(slot => slot.Old));
        var unschedulable = UpdateDeadlocks.UnschedulableSlots(plan, progress, Array.ConvertAll(slots, slot => slot.Old));
        return inProgress.Select(task => task.SlotKey).Except(unschedulable).Count();
    }

    /// <summary>
    /// Counts the old tasks of a start-first update that hold ports or resources that their replacements need, but may
    /// not stop yet. Each may be waiting for an unready task to be replaced, so each adds one to <see cref="Repairs"/>.
    /// </summary>
    private static int CountBlockedStops(TaskPlan plan, UpdateProgress progress, TaskReplacement[] slots)
    {
        var blocking = Array.FindAll(
            slots, slot => slot.Phase == ReplacementPhase.BlocksReplacement && !progress.StopsFirst(slot.Old));
        if (blocking.Length == 0)
            return 0;
        var budgets = plan.NewBudgetCheck();
        return blocking.Count(slot => budgets.ReasonToWait([slot.Old], slot.Cause) is not null);
    }
}
