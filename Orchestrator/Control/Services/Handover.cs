using Orchestrator.Control.Nodes;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Stops one old task of a <see cref="RollingUpdate"/> in favor of its replacement. A disruption budget may
/// refuse any of these stops.</summary>
internal sealed class Handover(TaskPlan plan, UpdateProgress progress, TaskReplacement replica)
{
    /// <summary>How often to check whether a removed service's task has exited, which no watch reports.</summary>
    public static readonly TimeSpan WriterPollInterval = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan MoveTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The delay before a cancelled move is retried, because the cause usually persists.</summary>
    private static readonly TimeSpan MoveCooldown = TimeSpan.FromMinutes(5);

    private ServiceTask Old => replica.Old;

    /// <summary>Stops the old task once its replacement runs, or, with stop-first, once that is prepared.</summary>
    public void StopWhenReplaced(ServiceTask replacement)
    {
        // The old task keeps serving beside a canary, and beside a replacement that may still fail.
        if (progress.StaysBesideCanary(Old) || progress.Order.AwaitsStability(Old, replacement))
            return;
        var hasTakenOver = replacement.Status.CurrentState is TaskState.Running or TaskState.Complete;
        var isMove = replica.Cause is StopCause.Rebalancing or StopCause.Drain;
        if (hasTakenOver || MayStopFirst(replacement))
            StopNow();
        else if (isMove && !NodeEviction.IsBeingDrained(plan.State, Old)) // a task must leave a drained node
            CancelMoveIfStuck(replacement);
    }

    public void StopNow()
    {
        if (!TryStop() && progress.Order.StopsFirst(Old))
            WithdrawReplacement();
    }

    /// <summary>Stops a task that no other node can run.</summary>
    public bool TryStopUnmovable()
    {
        // A disruption budget of 0 keeps a task with local data during a drain, but not in an update.
        if (replica.IsDrainedWithData(plan))
            return !NodeEviction.WaitsForBudget(plan, Old) && plan.TryStop(Old, StopCause.Drain);
        return TryStop();
    }

    /// <summary>Removes a replacement that has not started while the old task may not stop. If it waited, it would miss
    /// the update deadline, and use up the parallelism that is needed to replace unready tasks.</summary>
    public void WithdrawReplacement()
    {
        if (replica.Replacement is { Desired: TaskState.Ready } unstarted)
            plan.TryStop(unstarted, StopCause.Duplicate, TaskState.Remove);
    }

    /// <summary>A stop for an unmet constraint stores its reason in the task. Other causes already have one.</summary>
    private bool TryStop() => replica.Cause == StopCause.Constraints
        ? plan.TryEvict(Old, replica.Cause, TasksToEvict.UnmetConstraint(plan.State, Old)!)
        : plan.TryStop(Old, replica.Cause);

    /// <summary>The order is stop-first, and the replacement can start as soon as the old task has stopped.</summary>
    private bool MayStopFirst(ServiceTask replacement)
    {
        var isPrepared = replacement.Status.State is >= TaskState.Ready and <= TaskState.Running;
        return progress.Order.StopsFirst(Old) && plan.WaitReason is null && isPrepared
            && !AwaitsOtherWriter(replacement);
    }

    /// <summary>The old task stays while a removed service's task still writes to the replacement's volume.</summary>
    private bool AwaitsOtherWriter(ServiceTask replacement)
    {
        if (!progress.Update.IsSingleWriter(replacement) || !Old.Status.IsServing)
            return false;
        var otherTasks = plan.Tasks.RemoveAll(task => task.Id == Old.Id);
        var writer = new WriterGate(plan.State, otherTasks).PredecessorOf(replacement);
        if (writer is null || writer.ServiceId == Old.ServiceId)
            return false;
        plan.RequeueAt(plan.Now + WriterPollInterval);
        return true;
    }

    /// <summary>Keeps the old task if its replacement has ended or finds no node, so that others can proceed.</summary>
    private void CancelMoveIfStuck(ServiceTask replacement)
    {
        var giveUpAt = replacement.Meta.CreatedAt + MoveTimeout;
        if (replacement.Status.State.IsTerminal() || (replacement.NodeId is null && plan.IsDue(giveUpAt)))
        {
            plan.CancelMove(Old, until: plan.Now + MoveCooldown);
            plan.TryStop(replacement, StopCause.Duplicate); // surplus, because the old task fills the slot
        }
    }
}
