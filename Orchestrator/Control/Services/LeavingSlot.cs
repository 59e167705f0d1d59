using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>What a <see cref="LeavingSlot"/> needs next.</summary>
internal enum SlotPhase
{
    /// <summary>Another step handles the task: it has ended, or is a global service's task on a drained node.</summary>
    Elsewhere,

    /// <summary>No other node can run the task, so it stops without a prepared successor.</summary>
    Stranded,

    /// <summary>The task is the primary, and a standby has yet to be replaced.</summary>
    AwaitsStandbys,

    /// <summary>The successor can be placed only when the old task has released its resources.</summary>
    BlocksSuccessor,

    /// <summary>The old task stops once its successor is far enough.</summary>
    HandsOver,

    /// <summary>A hold has stopped the task. A successor could not be placed, and would miss its deadline.</summary>
    Suspended,

    /// <summary>The task is outdated and does not run, so replacing it at once costs nothing.</summary>
    Idle,

    /// <summary>The task needs a successor, and runs without being ready.</summary>
    NeedsRepair,

    /// <summary>The task needs a successor.</summary>
    NeedsSuccessor,
}

/// <summary>A task that is to be replaced, as a <see cref="RollingUpdate"/> finds it.</summary>
/// <param name="Key">see <see cref="UpdateProgress.SlotOf"/></param>
internal sealed record LeavingSlot(TaskSlot Key, ServiceTask Old, StopCause Cause, ServiceTask? Successor)
{
    public SlotPhase Phase { get; private init; }

    /// <summary>Changes nothing.</summary>
    /// <returns>in the order in which they are replaced: those that serve come last</returns>
    public static LeavingSlot[] Classify(TaskPlan plan, UpdateProgress progress)
    {
        ServiceTask[] leaving = [.. plan.Wanted.Where(progress.IsLeaving)];
        if (leaving.Length == 0)
            return [];
        var successors = progress.Successors();
        var blocking = plan.WaitsFor is null
            ? HeldResources.ToRelease(plan, progress, leaving, successors).Select(task => task.Id).ToHashSet()
            : [];
        LeavingSlot[] slots =
        [
            .. from old in leaving
               orderby old.Status.Serves, old.Eviction?.At, plan.IsOrdered ? -old.Slot : old.Slot
               let key = progress.SlotOf(old)
               select new LeavingSlot(key, old, progress.CauseOf(old)!.Value, successors.GetValueOrDefault(key)),
        ];
        var order = new Lazy<PrimaryLast>(() => OrderOf(plan, progress, slots));
        var hasCanaryLimit = progress.RoomForCanary != long.MaxValue;
        return Array.ConvertAll(slots, slot => slot with { Phase = PhaseOf(slot) });

        SlotPhase PhaseOf(LeavingSlot slot)
        {
            var old = slot.Old;
            if (old is { OnlyNode: not null, Eviction.Drains: true })
                return SlotPhase.Elsewhere;
            if (slot.IsStranded(plan))
                return SlotPhase.Stranded;
            // A task may be promoted while its successor is prepared. A released successor cannot be withdrawn.
            if (old.Status.IsPrimary && StopRules.Of(slot.Cause).PrimaryLast
                && slot.Successor is not { IsReleased: true } && order.Value.ReasonToWait([old]) is not null)
                return SlotPhase.AwaitsStandbys;
            if (slot.Successor is not null)
                return blocking.Contains(old.Id) ? SlotPhase.BlocksSuccessor : SlotPhase.HandsOver;
            if (old.Suspension is not null)
                return SlotPhase.Suspended;
            if (old.Status.State != TaskState.Running && slot.Cause == StopCause.Update && !hasCanaryLimit)
                return SlotPhase.Idle;
            if (old.Status.State.IsTerminal())
                return SlotPhase.Elsewhere;
            return old.Status is { State: TaskState.Running, Serves: false }
                ? SlotPhase.NeedsRepair
                : SlotPhase.NeedsSuccessor;
        }
    }

    /// <summary>Its data is on a drained node. Unlike an update, the drain must then keep a budget of 0.</summary>
    public bool IsDrainedWithData(TaskPlan plan) => Old.Eviction is { Drains: true }
        && NodeFitness.IsDrained(plan.State, Old) && VolumeFailover.IsPinned(plan.State, Old);

    private bool IsStranded(TaskPlan plan) =>
        IsDrainedWithData(plan) || (Cause == StopCause.Constraints && !UnfitTasks.HasOtherNode(plan.State, Old));

    /// <summary>An update also waits until the new standbys are ready, so that one of them can take over.</summary>
    private static PrimaryLast OrderOf(TaskPlan plan, UpdateProgress progress, LeavingSlot[] slots)
    {
        var pending = slots.Where(slot => !slot.Old.Status.State.IsTerminal() && !HasFailedSuccessor(slot))
            .Select(slot => slot.Old.Place).ToHashSet();
        if (Array.Exists(slots, slot => slot.Cause == StopCause.Update))
            pending.UnionWith(plan.Wanted.Where(progress.IsMoving).Select(task => task.Place));
        return new(plan.State, standby => pending.Contains(standby.Place));

        bool HasFailedSuccessor(LeavingSlot slot) => slot.Successor is { } next
            && (progress.FailureAt(next) is not null || Restarts.IsLast(plan.State, next));
    }
}
