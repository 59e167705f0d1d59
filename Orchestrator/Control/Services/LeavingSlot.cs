using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>The next step in the replacement of a task. Its successor is the task that replaces it.</summary>
/// <remarks>A successor is prepared once it has reached Docker's task state Ready, and only has to start.</remarks>
internal enum SlotPhase
{
    /// <summary>Another step handles the task: it has ended, or is a global service's task on a drained node.</summary>
    Elsewhere,

    /// <summary>The task must leave its node, and no other can run it. It stops without awaiting a successor.</summary>
    Stranded,

    /// <summary>The task is a database's primary, which goes last, and a standby has yet to be replaced.</summary>
    AwaitsStandbys,

    /// <summary>The successor can be placed only after the old task has freed its ports or reservations.</summary>
    BlocksSuccessor,

    /// <summary>A successor exists. The old task stops once that one runs or, with stop-first, is prepared.</summary>
    HandsOver,

    /// <summary>A backup, restore or move has stopped it. A successor would stay unplaced and time out.</summary>
    Suspended,

    /// <summary>The task is outdated and does not run, so it is replaced at once, whatever the parallelism.</summary>
    Idle,

    /// <summary>The task needs a successor, and runs without being ready.</summary>
    NeedsRepair,

    /// <summary>The task needs a successor.</summary>
    NeedsSuccessor,
}

/// <summary>A task that a <see cref="RollingUpdate"/> must replace, and its successor if one exists.</summary>
/// <param name="Key">pairs task and successor: their <c>SlotKey</c>, except for a canary beside an old task</param>
internal sealed record LeavingSlot(TaskSlot Key, ServiceTask Old, StopCause Cause, ServiceTask? Successor)
{
    public SlotPhase Phase { get; private init; }

    /// <summary>Finds the leaving tasks and the phase of each. Does not change the plan.</summary>
    /// <returns>in replacement order: serving tasks come last</returns>
    public static LeavingSlot[] Classify(TaskPlan plan, UpdateProgress progress)
    {
        ServiceTask[] leaving = [.. plan.Active.Where(progress.IsLeaving)];
        if (leaving.Length == 0)
            return [];
        var successors = progress.Successors();
        var blocking = plan.WaitReason is null
            ? HeldResources.BlockingTasks(plan, progress, leaving, successors).Select(task => task.Id).ToHashSet()
            : [];
        LeavingSlot[] slots =
        [
            .. from old in leaving
               orderby old.Status.IsServing, old.Eviction?.At, plan.IsOrdered ? -old.Slot : old.Slot
               let key = progress.SlotOf(old)
               select new LeavingSlot(key, old, progress.CauseOf(old)!.Value, successors.GetValueOrDefault(key)),
        ];
        var primaryLast = new Lazy<PrimaryLast>(() => CreatePrimaryLast(plan, progress, slots));
        var hasCanaryLimit = progress.CanariesLeft != long.MaxValue;
        return Array.ConvertAll(
            slots, slot => slot with { Phase = slot.FindPhase(plan, primaryLast, blocking, hasCanaryLimit) });
    }

    /// <summary>A drain, a stranded task and a waiting primary forbid a handover, even if a successor exists.</summary>
    private SlotPhase FindPhase(
        TaskPlan plan, Lazy<PrimaryLast> primaryLast, HashSet<TaskId> blocking, bool hasCanaryLimit)
    {
        if (Old is { PinnedNode: not null, Eviction.IsDrain: true })
            return SlotPhase.Elsewhere;
        if (IsStranded(plan))
            return SlotPhase.Stranded;
        // A task may become the primary while its successor is prepared. A successor that may start is never withdrawn.
        var mayWait = Old.Status.IsPrimary && StopRules.Of(Cause).PrimaryLast && Successor is not { MayStart: true };
        if (mayWait && primaryLast.Value.ReasonToWait([Old]) is not null)
            return SlotPhase.AwaitsStandbys;
        if (Successor is null)
            return PhaseWithoutSuccessor(hasCanaryLimit);
        return blocking.Contains(Old.Id) ? SlotPhase.BlocksSuccessor : SlotPhase.HandsOver;
    }

    private SlotPhase PhaseWithoutSuccessor(bool hasCanaryLimit)
    {
        if (Old.Suspension is not null) // first, because a suspended task may look idle or unready
            return SlotPhase.Suspended;
        if (Old.Status.State != TaskState.Running && Cause == StopCause.Update && !hasCanaryLimit)
            return SlotPhase.Idle; // not with canaries, whose limit this phase would bypass
        if (Old.Status.State.IsTerminal())
            return SlotPhase.Elsewhere;
        return Old.Status is { State: TaskState.Running, IsServing: false }
            ? SlotPhase.NeedsRepair
            : SlotPhase.NeedsSuccessor;
    }

    /// <summary>Its data is on a drained node. Unlike an update, a drain respects a disruption budget of 0.</summary>
    public bool IsDrainedWithData(TaskPlan plan) => Old.Eviction is { IsDrain: true }
        && NodeFitness.IsDrained(plan.State, Old) && VolumeFailover.IsPinnedByData(plan.State, Old);

    private bool IsStranded(TaskPlan plan) =>
        IsDrainedWithData(plan) || (Cause == StopCause.Constraints && !UnfitTasks.HasOtherNode(plan.State, Old));

    /// <summary>An update also waits until the new standbys are ready, so that one of them can take over.</summary>
    private static PrimaryLast CreatePrimaryLast(TaskPlan plan, UpdateProgress progress, LeavingSlot[] slots)
    {
        var pending = slots.Where(slot => !slot.Old.Status.State.IsTerminal() && !HasFailedSuccessor(slot))
            .Select(slot => slot.Old.SlotKey).ToHashSet();
        if (Array.Exists(slots, slot => slot.Cause == StopCause.Update))
            pending.UnionWith(plan.Active.Where(progress.IsUpdating).Select(task => task.SlotKey));
        return new(plan.State, standby => pending.Contains(standby.SlotKey));

        bool HasFailedSuccessor(LeavingSlot slot) => slot.Successor is { } next
            && (progress.FailureAt(next) is not null || Restarts.IsFinal(plan.State, next));
    }
}
