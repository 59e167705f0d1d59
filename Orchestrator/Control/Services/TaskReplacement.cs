using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>The next step in replacing an old task with a new one.</summary>
internal enum ReplacementPhase
{
    /// <summary>The update does nothing, because the task has ended, or is a global task on a drained node.</summary>
    NothingToDo,

    /// <summary>The task must leave its node, but no other node can run it. It is stopped anyway, if allowed.</summary>
    CannotMove,

    /// <summary>The task is a database's primary. It is replaced only after all standbys have been.</summary>
    AwaitsStandbys,

    /// <summary>The replacement can be placed only after the old task has freed its ports or reservations.</summary>
    BlocksReplacement,

    /// <summary>The replacement exists. With start-first, the old task stops once the replacement is running. With
    /// stop-first, it stops once the replacement is prepared to start.</summary>
    HasReplacement,

    /// <summary>A volume backup, restore or move has stopped the task. A replacement would time out pending.</summary>
    Suspended,

    /// <summary>The task is outdated and does not run, so it is replaced at once, whatever the parallelism.</summary>
    NotRunning,

    /// <summary>The task is running but not ready for traffic, and has no replacement yet.</summary>
    Unready,

    NeedsNewTask,
}

/// <summary>A task that a <see cref="RollingUpdate"/> must replace, and its replacement if one exists.</summary>
/// <param name="Key">the slot (replica position) that the old task and its replacement share</param>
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
        var newTasks = progress.Replacements();
        // A move ends before its new task is replaced in turn. Otherwise the slot would run three tasks.
        foreach (var next in toReplace.Where(task => task.Status.State == TaskState.Running).ToArray())
            if (Array.Exists(toReplace, old => old.Id == next.Restart?.Replaces && old.Eviction is { IsGraceful: true })
                && newTasks.TryAdd(progress.SlotOf(next), next))
                toReplace = Array.FindAll(toReplace, task => task.Id != next.Id);
        TaskReplacement[] pairs =
        [
            .. from old in toReplace
               orderby old.Status.IsServing, old.Eviction?.At, plan.IsOrdered ? -old.Slot : old.Slot
               let slot = progress.SlotOf(old)
               select new TaskReplacement(slot, old, progress.CauseOf(old)!.Value, newTasks.GetValueOrDefault(slot)),
        ];
        var blocking = plan.WaitReason is null ? UpdateDeadlocks.BlockingTasks(plan, progress, pairs) : [];
        var primaryOrdering = new Lazy<PrimaryLast>(() => OrderPrimaryLast(plan, progress, pairs));
        var hasCanaryLimit = progress.Canaries.Remaining != long.MaxValue;
        return Array.ConvertAll(
            pairs, pair => pair with { Phase = pair.FindPhase(plan, primaryOrdering, blocking, hasCanaryLimit) });
    }

    /// <summary>The first phase that applies wins.</summary>
    private ReplacementPhase FindPhase(
        TaskPlan plan, Lazy<PrimaryLast> primaryOrdering, HashSet<TaskId> blocking, bool hasCanaryLimit)
    {
        if (Old is { PinnedNode: not null, Eviction.IsDrain: true })
            return ReplacementPhase.NothingToDo;
        if (IsDrainedWithData(plan) || (Cause == StopCause.Constraints && !TasksToEvict.HasOtherNode(plan.State, Old)))
            return ReplacementPhase.CannotMove;
        // The old task may have become the primary after its replacement was created. It then waits for the standbys,
        // unless the replacement already has permission to start, which cannot be revoked.
        var goesLast = Old.Status.IsPrimary && StopRules.Of(Cause).PrimaryLast && Replacement is not { MayStart: true };
        if (goesLast && primaryOrdering.Value.ReasonToWait([Old]) is not null)
            return ReplacementPhase.AwaitsStandbys;
        if (Replacement is null)
            return PhaseWithoutReplacement(hasCanaryLimit);
        return blocking.Contains(Old.Id) ? ReplacementPhase.BlocksReplacement : ReplacementPhase.HasReplacement;
    }

    private ReplacementPhase PhaseWithoutReplacement(bool hasCanaryLimit)
    {
        if (Old.Suspension is not null) // first, because a suspended task may look stopped or unready
            return ReplacementPhase.Suspended;
        if (Old.Status.State != TaskState.Running && Cause == StopCause.Update && !hasCanaryLimit)
            return ReplacementPhase.NotRunning; // replacing it at once would bypass a canary limit
        if (Old.Status.State.IsTerminal())
            return ReplacementPhase.NothingToDo;
        return Old.Status is { State: TaskState.Running, IsServing: false }
            ? ReplacementPhase.Unready
            : ReplacementPhase.NeedsNewTask;
    }

    /// <summary>Whether the task's node is being drained, but its local volumes keep it from moving.</summary>
    public bool IsDrainedWithData(TaskPlan plan) => Old.Eviction is { IsDrain: true }
        && NodeEviction.IsBeingDrained(plan.State, Old) && VolumeFailover.IsPinnedByData(plan.State, Old);

    /// <summary>Makes the primary wait until the standbys are replaced. In an update, it also waits until the new
    /// standbys are ready, so that one of them can take over.</summary>
    private static PrimaryLast OrderPrimaryLast(TaskPlan plan, UpdateProgress progress, TaskReplacement[] pairs)
    {
        // The slots that the primary waits for. One that has ended or failed would keep it waiting forever.
        var pendingSlots = pairs.Where(pair => !pair.Old.Status.State.IsTerminal() && !HasFailedReplacement(pair))
            .Select(pair => pair.Old.SlotKey).ToHashSet();
        if (Array.Exists(pairs, pair => pair.Cause == StopCause.Update))
            pendingSlots.UnionWith(plan.Active.Where(progress.Pace.IsUpdating).Select(task => task.SlotKey));
        return new(plan.State, standby => pendingSlots.Contains(standby.SlotKey));

        bool HasFailedReplacement(TaskReplacement pair) => pair.Replacement is { } next
            && (progress.Failures.FailureAt(next) is not null || Restarts.IsFinal(plan.State, next));
    }
}
