namespace Orchestrator.Control.Services;

/// <summary>How many more slots (replicas) of a <see cref="RollingUpdate"/> may get a replacement task now.</summary>
/// <param name="Slots">the parallelism minus the slots in progress; may be negative</param>
/// <param name="Repairs">extra slots, only for replacing unready tasks: see <see cref="CountStalled"/></param>
/// <param name="Canaries">the outdated slots that may still be updated before the promotion</param>
internal readonly record struct UpdateAllowance(long Slots, long Repairs, long Canaries)
{
    public static UpdateAllowance Of(TaskPlan plan, UpdateProgress progress, LeavingSlot[] slots)
    {
        // A service that starts its slots in order (a StatefulSet) scales down first, to miss one member at a time.
        if (plan.IsOrdered && Scaling.IsRemoving(plan))
            return new(0, 0, progress.CanariesLeft);
        var suspended = slots.Count(slot => slot.Phase == SlotPhase.Suspended); // for a backup or restore
        var free = progress.Parallelism - CountInProgress(plan, progress, slots) - suspended;
        return new(free, CountStalled(plan, progress, slots), progress.CanariesLeft);
    }

    /// <summary>Whether the slot may be replaced now. An outdated task that does not run (idle) always may.</summary>
    public bool Allows(LeavingSlot slot)
    {
        if (slot.Phase == SlotPhase.Idle)
            return true;
        if (slot.Cause == StopCause.Update && Canaries <= 0)
            return false;
        return Slots + (slot.Phase == SlotPhase.NeedsRepair ? Repairs : 0) > 0;
    }

    /// <summary>The remaining allowance after the slot gets its replacement.</summary>
    public UpdateAllowance After(LeavingSlot slot, UpdateProgress progress)
    {
        if (slot.Phase != SlotPhase.Idle)
            return this with { Slots = Slots - 1, Canaries = slot.Cause == StopCause.Update ? Canaries - 1 : Canaries };
        // A database cluster that already misses a member could lose its quorum with the next one.
        var isDatabaseReplica = progress.IsSingleWriter(slot.Old) && !progress.AwaitsTurn(slot.Old);
        return isDatabaseReplica ? this with { Slots = Slots - 1 } : this;
    }

    /// <summary>The slots being updated or moved, as in a drain, except those for which no node has capacity.</summary>
    private static int CountInProgress(TaskPlan plan, UpdateProgress progress, LeavingSlot[] slots)
    {
        var moves = slots.Where(slot => slot is { Cause: not StopCause.Update, Successor.Status.IsServing: false });
        var inProgress = plan.Active.Where(progress.IsUpdating).Concat(moves.Select(slot => slot.Old));
        var unschedulable = HeldResources.SurplusSlots(plan, progress, Array.ConvertAll(slots, slot => slot.Old));
        return inProgress.Select(task => task.SlotKey).Except(unschedulable).Count();
    }

    /// <summary>
    /// Counts the start-first tasks that hold the ports or resources that their replacements need, but may not stop.
    /// They may be waiting for an unready task to be replaced, so each allows that beyond the parallelism.
    /// </summary>
    private static int CountStalled(TaskPlan plan, UpdateProgress progress, LeavingSlot[] slots)
    {
        var blocking = Array.FindAll(
            slots, slot => slot.Phase == SlotPhase.BlocksSuccessor && !progress.StopsFirst(slot.Old));
        if (blocking.Length == 0)
            return 0;
        var gate = plan.NewGate();
        return blocking.Count(slot => gate.ReasonToWait([slot.Old], slot.Cause) is not null);
    }
}
