using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>The next step in replacing a task with a new task, its successor.</summary>
/// <remarks>A successor is prepared once it has reached Docker's task state Ready, and only has to start.</remarks>
internal enum ReplacementPhase
{
    /// <summary>The task is handled elsewhere: it has ended, or is a global service's task on a drained node.</summary>
    Elsewhere,

    /// <summary>The task must leave its node, but no other node can run it. It stops without a successor.</summary>
    Stranded,

    /// <summary>The task is a database's primary. It is replaced only after all standbys have been.</summary>
    AwaitsStandbys,

    /// <summary>The successor can be placed only after the old task has freed its ports or reservations.</summary>
    BlocksReplacement,

    /// <summary>The old task stops once its successor runs or, with the stop-first order, is prepared.</summary>
    HandsOver,

    /// <summary>A volume backup, restore or move has stopped the task. A successor would time out unplaced.</summary>
    Suspended,

    /// <summary>The task is outdated and does not run, so it is replaced at once, whatever the parallelism.</summary>
    Idle,

    /// <summary>The task needs a successor, and is running but not ready for traffic.</summary>
    NeedsRepair,

    NeedsNewTask,
}

/// <summary>A task that a <see cref="RollingUpdate"/> must replace, and its successor if one exists.</summary>
/// <param name="Key">matches the task with its successor; see <see cref="UpdateProgress.SlotOf"/></param>
internal sealed record TaskReplacement(TaskSlot Key, ServiceTask Old, StopCause Cause, ServiceTask? Replacement)
{
    public ReplacementPhase Phase { get; private init; }

    /// <summary>Finds the tasks that must be replaced, and the phase of each. Does not change the plan.</summary>
    /// <returns>in replacement order: serving tasks come last</returns>
    public static TaskReplacement[] Classify(TaskPlan plan, UpdateProgress progress)
    {
        ServiceTask[] toReplace = [.. plan.Active.Where(progress.MustBeReplaced)];
        if (toReplace.Length == 0)
            return [];
        var replacements = progress.Replacements();
        var blocking = plan.WaitReason is null
            ? UpdateDeadlocks.BlockingTasks(plan, progress, toReplace, replacements).Select(task => task.Id).ToHashSet()
            : [];
        TaskReplacement[] slots =
        [
            .. from old in toReplace
               orderby old.Status.IsServing, old.Eviction?.At, plan.IsOrdered ? -old.Slot : old.Slot
               let key = progress.SlotOf(old)
               select new TaskReplacement(key, old, progress.CauseOf(old)!.Value, replacements.GetValueOrDefault(key)),
        ];
        var primaryLast = new Lazy<PrimaryLast>(() => CreatePrimaryLast(plan, progress, slots));
        var hasCanaryLimit = progress.CanariesLeft != long.MaxValue;
        return Array.ConvertAll(
            slots, slot => slot with { Phase = slot.FindPhase(plan, primaryLast, blocking, hasCanaryLimit) });
    }

    /// <summary>The first three checks apply even if the task already has a successor.</summary>
    private ReplacementPhase FindPhase(
        TaskPlan plan, Lazy<PrimaryLast> primaryLast, HashSet<TaskId> blocking, bool hasCanaryLimit)
    {
        if (Old is { PinnedNode: not null, Eviction.IsDrain: true })
            return ReplacementPhase.Elsewhere;
        if (IsStranded(plan))
            return ReplacementPhase.Stranded;
        // The old task may have become the primary after its successor was created. It then waits for the standbys,
        // unless the successor already has permission to start, which cannot be revoked.
        var mayWait = Old.Status.IsPrimary && StopRules.Of(Cause).PrimaryLast && Replacement is not { MayStart: true };
        if (mayWait && primaryLast.Value.ReasonToWait([Old]) is not null)
            return ReplacementPhase.AwaitsStandbys;
        if (Replacement is null)
            return PhaseWithoutReplacement(hasCanaryLimit);
        return blocking.Contains(Old.Id) ? ReplacementPhase.BlocksReplacement : ReplacementPhase.HandsOver;
    }

    private ReplacementPhase PhaseWithoutReplacement(bool hasCanaryLimit)
    {
        if (Old.Suspension is not null) // first, because a suspended task may look idle or unready
            return ReplacementPhase.Suspended;
        if (Old.Status.State != TaskState.Running && Cause == StopCause.Update && !hasCanaryLimit)
            return ReplacementPhase.Idle; // replacing it at once would bypass a canary limit
        if (Old.Status.State.IsTerminal())
            return ReplacementPhase.Elsewhere;
        return Old.Status is { State: TaskState.Running, IsServing: false }
            ? ReplacementPhase.NeedsRepair
            : ReplacementPhase.NeedsNewTask;
    }

    /// <summary>If local data pins the task, a drain respects a disruption budget of 0, unlike an update.</summary>
    public bool IsDrainedWithData(TaskPlan plan) => Old.Eviction is { IsDrain: true }
        && NodeEviction.IsDrained(plan.State, Old) && VolumeFailover.IsPinnedByData(plan.State, Old);

    private bool IsStranded(TaskPlan plan) =>
        IsDrainedWithData(plan) || (Cause == StopCause.Constraints && !TasksToEvict.HasOtherNode(plan.State, Old));

    /// <summary>Makes the primary wait until the standbys are replaced. In an update, it also waits until the new
    /// standbys are ready, so that one of them can take over.</summary>
    private static PrimaryLast CreatePrimaryLast(TaskPlan plan, UpdateProgress progress, TaskReplacement[] slots)
    {
        var pending = slots.Where(slot => !slot.Old.Status.State.IsTerminal() && !HasFailedReplacement(slot))
            .Select(slot => slot.Old.SlotKey).ToHashSet();
        if (Array.Exists(slots, slot => slot.Cause == StopCause.Update))
            pending.UnionWith(plan.Active.Where(progress.IsUpdating).Select(task => task.SlotKey));
        return new(plan.State, standby => pending.Contains(standby.SlotKey));

        bool HasFailedReplacement(TaskReplacement slot) => slot.Replacement is { } next
            && (progress.FailureAt(next) is not null || Restarts.IsFinal(plan.State, next));
    }
}
