using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Replaces running tasks that have an outdated template or must move to another node. A slot is one replica,
/// and briefly has two tasks. The old task stops only after its replacement is prepared (Docker's task state Ready), so
/// a failed image pull stops no task. The update's parallelism limits how many slots are replaced at once, and each
/// stop must respect the disruption budgets. See <see cref="ReplacementPhase"/>.</summary>
internal static class RollingUpdate
{
    private static readonly TimeSpan MovePlacementTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long a task stays after its move was cancelled, because the cause usually persists.</summary>
    private static readonly TimeSpan MoveCooldown = TimeSpan.FromMinutes(5);

    /// <summary>How often to check whether a removed service's task has exited, which no watch reports.</summary>
    private static readonly TimeSpan WriterPollInterval = TimeSpan.FromMilliseconds(500);

    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        var slots = TaskReplacement.Classify(plan, progress);
        if (slots.Length == 0)
            return;
        var budget = UpdateBudget.Of(plan, progress, slots);
        var replacedSlots = new HashSet<TaskSlot>();
        var futureBudgets = new Lazy<DisruptionCheck>(() => FutureBudgets(plan, progress, slots));
        foreach (var slot in slots)
        {
            // In these phases the old task has no replacement yet. It is not running, unready or ready, respectively.
            var needsNewTask = slot.Phase
                is ReplacementPhase.Idle or ReplacementPhase.NeedsRepair or ReplacementPhase.NeedsNewTask;
            if (!needsNewTask)
                AdvanceReplacement(plan, progress, slot, replacedSlots);
            else if (!replacedSlots.Contains(slot.Key) && budget.Allows(slot) && WouldAdmitStop(slot))
            {
                CreateReplacement(plan, progress, slot, replacedSlots);
                budget = budget.After(slot, progress);
                if (slot.Phase == ReplacementPhase.Idle) // not running, so stopping it costs no availability
                    plan.TryStop(slot.Old, slot.Cause);
            }
        }

        // If a disruption budget forbids the old task's stop, a new replacement would only be removed again.
        bool WouldAdmitStop(TaskReplacement slot) =>
            !progress.StopsFirst(slot.Old) || plan.TryAdmitStop(slot.Old, slot.Cause, futureBudgets.Value);
    }

    /// <summary>Advances a slot whose next step does not count against the update's parallelism.</summary>
    private static void AdvanceReplacement(
        TaskPlan plan, UpdateProgress progress, TaskReplacement slot, HashSet<TaskSlot> replacedSlots)
    {
        switch (slot.Phase)
        {
            case ReplacementPhase.Stranded: // no other node can run the task, so its stop awaits no replacement
                if (!TryStopStranded(plan, slot))
                    RemoveUnstarted(plan, slot.Replacement);
                else if (slot.Replacement is null && !replacedSlots.Contains(slot.Key))
                    CreateReplacement(plan, progress, slot, replacedSlots);
                break;
            case ReplacementPhase.AwaitsStandbys: // a database's primary is replaced last
                RemoveUnstarted(plan, slot.Replacement);
                break;
            case ReplacementPhase.BlocksReplacement: // the replacement needs the old task's ports or reservations
                StopForReplacement(plan, progress, slot);
                break;
            case ReplacementPhase.HandsOver: // the replacement exists
                StopOldTaskWhenAllowed(plan, progress, slot);
                break;
        }
    }

    private static void CreateReplacement(
        TaskPlan plan, UpdateProgress progress, TaskReplacement slot, HashSet<TaskSlot> replacedSlots)
    {
        var restartRecord = slot.Cause == StopCause.Update
            ? new RestartRecord { Replaces = slot.Old.Id, NotBefore = plan.Now }
            : Replacement.RecordWithoutFailure(slot.Old, plan.Now);
        plan.Create(slot.Old.SlotKey, progress.RevisionOfReplacement(slot.Old), restartRecord);
        replacedSlots.Add(slot.Key);
    }

    /// <summary>Starts each prepared task once its slot is free, its service waits for no dependency, it is next in an
    /// ordered start, its restart delay has passed, and no other task writes to its single-writer volume.</summary>
    public static void StartPrepared(TaskPlan plan, UpdateProgress progress)
    {
        var prepared = plan.Active.Where(task => task.Desired == TaskState.Ready).ToList();
        var preparedSlots = prepared.Select(task => task.SlotKey).ToHashSet();
        var occupied = plan.Tasks.Where(task => preparedSlots.Contains(task.SlotKey))
            .Where(task => IsStopping(plan.State, task) || WillStopFirst(plan, progress, task))
            .Select(task => task.SlotKey).ToHashSet();
        WriterGate? writerGate = null; // allows only one writer per volume; created on first use
        // If both tasks of a slot are on one node, that node can start the new task as soon as the old one has stopped.
        var sameNodeStarts = new LocalHandovers(plan);
        var firstUnready = plan.IsOrdered ? OrderedStart.FirstUnreadySlot(plan.State, plan.Active) : int.MaxValue;
        foreach (var task in prepared)
        {
            if (LocalHandovers.HasStarted(task))
                plan.AllowStart(task, after: null);
            var startsAfter = occupied.Contains(task.SlotKey) ? sameNodeStarts.PredecessorOf(task) : null;
            var isSlotBlocked = occupied.Contains(task.SlotKey) && startsAfter is null;
            var awaitsLowerSlot = task.Slot > firstUnready && OrderedStart.AwaitsTurn(task); // as in a StatefulSet
            if (isSlotBlocked || plan.WaitReason is not null || awaitsLowerSlot)
                continue;
            if (task.Restart is { } restart && restart.NotBefore > plan.Now)
                plan.RequeueAt(restart.NotBefore);
            else if (!progress.IsSingleWriter(task)
                || !(writerGate ??= new(plan.State, plan.Tasks)).Blocks(task, startsAfter))
                plan.AllowStart(task, startsAfter);
            else if (task.Status.State == TaskState.Ready)
                plan.RequeueAt(plan.Now + WriterPollInterval); // an earlier task may still write to its volume
        }
    }

    /// <summary>A disruption budget of 0 keeps a task with local data during a drain, but not in an update.</summary>
    private static bool TryStopStranded(TaskPlan plan, TaskReplacement slot) => slot.IsDrainedWithData(plan)
        ? !NodeEviction.WaitsForBudget(plan, slot.Old) && plan.TryStop(slot.Old, StopCause.Drain)
        : TryStop(plan, slot);

    /// <summary>A stop for an unmet constraint stores its reason in the task. Other causes already have one.</summary>
    private static bool TryStop(TaskPlan plan, TaskReplacement slot) => slot.Cause == StopCause.Constraints
        ? plan.TryEvict(slot.Old, slot.Cause, TasksToEvict.UnmetConstraint(plan.State, slot.Old)!)
        : plan.TryStop(slot.Old, slot.Cause);

    private static void StopOldTaskWhenAllowed(TaskPlan plan, UpdateProgress progress, TaskReplacement slot)
    {
        var (old, replacement) = (slot.Old, slot.Replacement!);
        // The old task keeps serving beside a canary, and beside a replacement that may still fail.
        if (progress.StaysBesideCanary(old) || progress.AwaitsStability(old, replacement))
            return;
        var hasTakenOver = replacement.Status.CurrentState is TaskState.Running or TaskState.Complete;
        var isMove = slot.Cause is StopCause.Rebalancing or StopCause.Drain;
        if (hasTakenOver || MayStopFirst(plan, progress, slot))
            StopForReplacement(plan, progress, slot);
        else if (isMove && !NodeEviction.IsDrained(plan.State, old)) // a move off a drained node is never cancelled
            CancelMoveIfStuck(plan, old, replacement);
    }

    /// <summary>The order is stop-first, and the replacement can start as soon as the old task has stopped.</summary>
    private static bool MayStopFirst(TaskPlan plan, UpdateProgress progress, TaskReplacement slot) =>
        progress.StopsFirst(slot.Old) && plan.WaitReason is null && IsPrepared(slot.Replacement!)
        && !AwaitsOtherWriter(plan, progress, slot);

    /// <summary>The old task stays while a removed service's task still writes to the replacement's volume.</summary>
    private static bool AwaitsOtherWriter(TaskPlan plan, UpdateProgress progress, TaskReplacement slot)
    {
        if (!progress.IsSingleWriter(slot.Replacement!) || !slot.Old.Status.IsServing)
            return false;
        var writerGate = new WriterGate(plan.State, plan.Tasks.RemoveAll(task => task.Id == slot.Old.Id));
        var writer = writerGate.PredecessorOf(slot.Replacement!);
        if (writer is null || writer.ServiceId == slot.Old.ServiceId)
            return false;
        plan.RequeueAt(plan.Now + WriterPollInterval);
        return true;
    }

    private static void StopForReplacement(TaskPlan plan, UpdateProgress progress, TaskReplacement slot)
    {
        if (!TryStop(plan, slot) && progress.StopsFirst(slot.Old))
            RemoveUnstarted(plan, slot.Replacement);
    }

    /// <summary>Removes a replacement that has not started while the old task may not stop. If it waited, it would miss
    /// the update deadline, and use up the parallelism that is needed to replace unready tasks.</summary>
    private static void RemoveUnstarted(TaskPlan plan, ServiceTask? replacement)
    {
        if (replacement is { Desired: TaskState.Ready })
            plan.TryStop(replacement, StopCause.Duplicate, TaskState.Remove);
    }

    /// <summary>The disruption budgets as they will be once the replacements being prepared have taken over.</summary>
    private static DisruptionCheck FutureBudgets(TaskPlan plan, UpdateProgress progress, TaskReplacement[] slots)
    {
        var check = plan.NewBudgetCheck();
        check.CountAsStopped(
            from slot in slots
            where slot.Replacement is { } next && progress.StopsFirst(slot.Old) && progress.FailureAt(next) is null
            select slot.Old);
        return check;
    }

    /// <summary>Cancels a move whose new task has ended or finds no node, so that other slots can proceed.</summary>
    private static void CancelMoveIfStuck(TaskPlan plan, ServiceTask old, ServiceTask replacement)
    {
        var giveUpAt = replacement.Meta.CreatedAt + MovePlacementTimeout;
        if (replacement.Status.State.IsTerminal() || (replacement.NodeId is null && plan.IsDue(giveUpAt)))
        {
            plan.CancelMove(old, until: plan.Now + MoveCooldown);
            plan.TryStop(replacement, StopCause.Duplicate);
        }
    }

    private static bool IsPrepared(ServiceTask replacement) =>
        replacement.Status.State is >= TaskState.Ready and <= TaskState.Running;

    /// <summary>The task should stop but has not. A lost node's task counts only if it must never run twice.</summary>
    public static bool IsStopping(StateSnapshot state, ServiceTask task) =>
        task.Desired > TaskState.Complete
        && task.Status.State is >= TaskState.Assigned and <= TaskState.Running
        && (!NodeEviction.IsNodeLost(state, task) || NodeEviction.MayStillRun(state, task));

    /// <summary>The update order is stop-first, so the task will stop once its replacement is prepared.</summary>
    /// <remarks>False for an unstarted task that is alone in its slot, as after a restart during a canary update. That
    /// task would otherwise wait for itself.</remarks>
    private static bool WillStopFirst(TaskPlan plan, UpdateProgress progress, ServiceTask task) =>
        task.Desired <= TaskState.Complete && progress.MustBeReplaced(task) && !task.Status.State.IsTerminal()
        && progress.StopsFirst(task)
        && (task.MayStart || plan.Active.Any(other => other.SlotKey == task.SlotKey && other.Id != task.Id));
}
