using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Replaces tasks that have an outdated template or must move to another node. A slot is a replica's position,
/// and briefly holds both the old task and its replacement. The old task stops only after the replacement is prepared
/// (Docker's task state Ready), so a failed image pull stops no task. The update's parallelism limits how many
/// replacements are created at once, and each stop must respect the disruption budgets.</summary>
internal static class RollingUpdate
{
    private static readonly TimeSpan ReschedulingTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The delay before a cancelled rescheduling is retried, because the cause usually persists.</summary>
    private static readonly TimeSpan ReschedulingCooldown = TimeSpan.FromMinutes(5);

    /// <summary>How often to check whether a removed service's task has exited, which no watch reports.</summary>
    private static readonly TimeSpan WriterPollInterval = TimeSpan.FromMilliseconds(500);

    public static void Apply(TaskPlan plan, UpdateProgress progress)
    {
        var replicas = TaskReplacement.Classify(plan, progress);
        if (replicas.Length == 0)
            return;
        var parallelism = UpdateBudget.Of(plan, progress, replicas);
        var replacedSlots = new HashSet<TaskSlot>();
        var disruptionBudgets = new Lazy<DisruptionCheck>(() => BudgetsAfterStops(plan, progress, replicas));
        foreach (var replica in replicas)
            switch (replica.Phase)
            {
                case ReplacementPhase.Idle: // the old task is not running
                case ReplacementPhase.NeedsRepair: // the old task is running, but is not ready
                case ReplacementPhase.NeedsNewTask:
                    if (replacedSlots.Contains(replica.Key) || !parallelism.Allows(replica) || !CouldStopOld(replica))
                        break;
                    CreateReplacement(plan, progress, replica, replacedSlots);
                    parallelism = parallelism.After(replica, progress);
                    if (replica.Phase == ReplacementPhase.Idle) // stopping it costs no availability
                        plan.TryStop(replica.Old, replica.Cause);
                    break;
                case ReplacementPhase.Stranded: // no other node can run the task, so it stops before it is replaced
                    if (!TryStopUnmovable(plan, replica))
                        RemoveUnstarted(plan, replica.Replacement);
                    else if (replica.Replacement is null && !replacedSlots.Contains(replica.Key))
                        CreateReplacement(plan, progress, replica, replacedSlots);
                    break;
                case ReplacementPhase.AwaitsStandbys: // a database's primary is replaced last
                    RemoveUnstarted(plan, replica.Replacement);
                    break;
                case ReplacementPhase.BlocksReplacement: // the replacement needs the old task's ports or reservations
                    StopForReplacement(plan, progress, replica);
                    break;
                case ReplacementPhase.HandsOver: // the replacement exists, and is to take over from the old task
                    StopOldTaskWhenAllowed(plan, progress, replica);
                    break;
            }

        // If a disruption budget forbids the old task's stop, a new replacement would only be removed again.
        bool CouldStopOld(TaskReplacement replica) =>
            !progress.StopsFirst(replica.Old) || plan.TryAdmitStop(replica.Old, replica.Cause, disruptionBudgets.Value);
    }

    private static void CreateReplacement(
        TaskPlan plan, UpdateProgress progress, TaskReplacement replica, HashSet<TaskSlot> replacedSlots)
    {
        var restartRecord = replica.Cause == StopCause.Update
            ? new RestartRecord { Replaces = replica.Old.Id, NotBefore = plan.Now }
            : Replacement.RecordWithoutFailure(replica.Old, plan.Now);
        plan.Create(replica.Old.SlotKey, progress.RevisionOfReplacement(replica.Old), restartRecord);
        replacedSlots.Add(replica.Key);
    }

    /// <summary>Starts each prepared task once its slot is free, its service waits for no dependency, it is next in an
    /// ordered start, its restart delay has passed, and no other task writes to its single-writer volume.</summary>
    public static void StartPrepared(TaskPlan plan, UpdateProgress progress)
    {
        var prepared = plan.Active.Where(task => task.Desired == TaskState.Ready).ToList();
        var preparedSlots = prepared.Select(task => task.SlotKey).ToHashSet();
        var recreates = prepared.Count > 0 && progress.Recreates(prepared[0]);
        var occupied = plan.Tasks.Where(task => recreates || preparedSlots.Contains(task.SlotKey))
            .Where(task => IsStopping(plan.State, task) || WillStopFirst(plan, progress, task))
            .Select(task => task.SlotKey).ToHashSet();
        WriterGate? singleWriterCheck = null; // like ReadWriteOncePod; created on first use
        // If both tasks of a slot are on one node, that node can start the new task as soon as the old one has stopped.
        var sameNodeStarts = new LocalHandovers(plan);
        var firstUnready = plan.IsOrdered ? OrderedStart.FirstUnreadySlot(plan.State, plan.Active) : int.MaxValue;
        foreach (var task in prepared)
        {
            if (LocalHandovers.HasStarted(task)) // its node has started it, so the desired state must follow
                plan.AllowStart(task, after: null);
            var startsAfter = occupied.Contains(task.SlotKey) ? sameNodeStarts.PredecessorOf(task) : null;
            var isSlotBlocked = occupied.Contains(task.SlotKey) && startsAfter is null;
            var awaitsLowerSlot = task.Slot > firstUnready && OrderedStart.AwaitsTurn(task); // as in a StatefulSet
            var awaitsOtherSlot = recreates && progress.IsUpdating(task) && occupied.Any(slot => slot != task.SlotKey);
            if (isSlotBlocked || plan.WaitReason is not null || awaitsLowerSlot || awaitsOtherSlot)
                continue;
            if (task.Restart is { } restart && restart.NotBefore > plan.Now)
                plan.RequeueAt(restart.NotBefore);
            else if (!progress.IsSingleWriter(task)
                || !(singleWriterCheck ??= new(plan.State, plan.Tasks)).Blocks(task, startsAfter))
                plan.AllowStart(task, startsAfter);
            else if (task.Status.State == TaskState.Ready)
                plan.RequeueAt(plan.Now + WriterPollInterval); // an earlier task may still write to its volume
        }
    }

    /// <summary>A disruption budget of 0 keeps a task with local data during a drain, but not in an update.</summary>
    private static bool TryStopUnmovable(TaskPlan plan, TaskReplacement replica) => replica.IsDrainedWithData(plan)
        ? !NodeEviction.WaitsForBudget(plan, replica.Old) && plan.TryStop(replica.Old, StopCause.Drain)
        : TryStop(plan, replica);

    /// <summary>A stop for an unmet constraint stores its reason in the task. Other causes already have one.</summary>
    private static bool TryStop(TaskPlan plan, TaskReplacement replica) => replica.Cause == StopCause.Constraints
        ? plan.TryEvict(replica.Old, replica.Cause, TasksToEvict.UnmetConstraint(plan.State, replica.Old)!)
        : plan.TryStop(replica.Old, replica.Cause);

    private static void StopOldTaskWhenAllowed(TaskPlan plan, UpdateProgress progress, TaskReplacement replica)
    {
        var (old, replacement) = (replica.Old, replica.Replacement!);
        // The old task keeps serving beside a canary, and beside a replacement that may still fail.
        if (progress.StaysBesideCanary(old) || progress.AwaitsStability(old, replacement))
            return;
        var hasTakenOver = replacement.Status.CurrentState is TaskState.Running or TaskState.Complete;
        var isRescheduling = replica.Cause is StopCause.Rebalancing or StopCause.Drain;
        if (hasTakenOver || MayStopFirst(plan, progress, replica))
            StopForReplacement(plan, progress, replica);
        else if (isRescheduling && !NodeEviction.IsDrained(plan.State, old)) // a task must leave a drained node
            CancelReschedulingIfStuck(plan, old, replacement);
    }

    /// <summary>The order is stop-first, and the replacement can start as soon as the old task has stopped.</summary>
    private static bool MayStopFirst(TaskPlan plan, UpdateProgress progress, TaskReplacement replica) =>
        progress.StopsFirst(replica.Old) && plan.WaitReason is null && IsPrepared(replica.Replacement!)
        && !AwaitsOtherWriter(plan, progress, replica);

    /// <summary>The old task stays while a removed service's task still writes to the replacement's volume.</summary>
    private static bool AwaitsOtherWriter(TaskPlan plan, UpdateProgress progress, TaskReplacement replica)
    {
        if (!progress.IsSingleWriter(replica.Replacement!) || !replica.Old.Status.IsServing)
            return false;
        var singleWriterCheck = new WriterGate(plan.State, plan.Tasks.RemoveAll(task => task.Id == replica.Old.Id));
        var writer = singleWriterCheck.PredecessorOf(replica.Replacement!);
        if (writer is null || writer.ServiceId == replica.Old.ServiceId)
            return false;
        plan.RequeueAt(plan.Now + WriterPollInterval);
        return true;
    }

    private static void StopForReplacement(TaskPlan plan, UpdateProgress progress, TaskReplacement replica)
    {
        if (!TryStop(plan, replica) && progress.StopsFirst(replica.Old))
            RemoveUnstarted(plan, replica.Replacement);
    }

    /// <summary>Removes a replacement that has not started while the old task may not stop. If it waited, it would miss
    /// the update deadline, and use up the parallelism that is needed to replace unready tasks.</summary>
    private static void RemoveUnstarted(TaskPlan plan, ServiceTask? replacement)
    {
        if (replacement is { Desired: TaskState.Ready })
            plan.TryStop(replacement, StopCause.Duplicate, TaskState.Remove);
    }

    /// <summary>The disruption budgets as they will be once the replacements being prepared have taken over.</summary>
    private static DisruptionCheck BudgetsAfterStops(TaskPlan plan, UpdateProgress progress, TaskReplacement[] pairs)
    {
        var check = plan.NewBudgetCheck();
        check.CountAsStopped(
            from pair in pairs
            where pair.Replacement is { } next && progress.StopsFirst(pair.Old) && progress.FailureAt(next) is null
            select pair.Old);
        return check;
    }

    /// <summary>Keeps the old task if its replacement has ended or finds no node, so that others can proceed.</summary>
    private static void CancelReschedulingIfStuck(TaskPlan plan, ServiceTask old, ServiceTask replacement)
    {
        var giveUpAt = replacement.Meta.CreatedAt + ReschedulingTimeout;
        if (replacement.Status.State.IsTerminal() || (replacement.NodeId is null && plan.IsDue(giveUpAt)))
        {
            plan.CancelMove(old, until: plan.Now + ReschedulingCooldown);
            plan.TryStop(replacement, StopCause.Duplicate); // surplus, because the old task fills the slot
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
