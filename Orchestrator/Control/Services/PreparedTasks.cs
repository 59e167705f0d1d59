using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Starts a service's prepared tasks: those that are set up on their node, but have the desired state Ready.
/// A task starts once all of these hold:
/// - No predecessor occupies its slot (replica position). With Kubernetes' Recreate strategy, none occupies any slot.
/// - Its service waits for no dependency.
/// - In an ordered service, like a StatefulSet, the lower slots are ready.
/// - Its restart delay has passed.
/// - No other task writes to its volume, if that volume allows only one writer.</summary>
internal sealed class PreparedTasks(TaskPlan plan, UpdateProgress progress)
{
    private WriterGate Writers => field ??= new(plan.State, plan.Tasks);

    private UnreportedClaims Unreported => field ??= new(plan.State, plan.Tasks);

    public void Start()
    {
        var prepared = plan.Active.Where(task => task.Desired == TaskState.Ready).ToList();
        if (prepared.Count == 0)
            return;
        var recreates = progress.Order.Recreates(prepared[0]);
        var occupied = OccupiedSlots(prepared, inAllSlots: recreates);
        var firstUnready = plan.IsOrdered ? OrderedStart.FirstUnreadySlot(plan.State, plan.Active) : int.MaxValue;
        var handovers = new LocalHandovers(plan, occupied);
        foreach (var task in prepared)
        {
            // If its node has started the task already, the desired state follows, whatever the checks below find.
            if (LocalHandovers.HasStarted(task))
                plan.AllowStart(task, after: null);
            var awaitsRecreate =
                recreates && progress.Pace.IsUpdating(task) && occupied.Any(slot => slot != task.SlotKey);
            var awaitsLowerSlot = task.Slot > firstUnready && OrderedStart.AwaitsTurn(task);
            if (awaitsRecreate || awaitsLowerSlot || plan.WaitReason is not null)
                continue;
            if (!occupied.Contains(task.SlotKey))
                StartIfDue(task, after: null);
            else if (handovers.PredecessorOf(task) is { } onSameNode) // the node itself can wait for this one to stop
                StartIfDue(task, after: onSameNode);
        }
    }

    private void StartIfDue(ServiceTask task, ServiceTask? after)
    {
        if (task.Restart is { } restart && !plan.IsDue(restart.NotBefore))
            return;
        if (Unreported.Delay(task))
            return;
        var isSingleWriter = progress.Update.IsSingleWriter(task);
        if (isSingleWriter && Writers.Blocks(task, after))
        {
            if (task.Status.State == TaskState.Ready)
                plan.RequeueAt(plan.Now + Handover.WriterPollInterval);
            return;
        }
        if (isSingleWriter && !task.MayStart)
            plan.BumpForeignVersions(Writers.Grant(task));
        plan.AllowStart(task, after);
    }

    /// <summary>The slots with a task that is stopping, or must stop before its replacement starts.</summary>
    private HashSet<TaskSlot> OccupiedSlots(List<ServiceTask> prepared, bool inAllSlots)
    {
        var preparedSlots = prepared.Select(task => task.SlotKey).ToHashSet();
        return plan.Tasks.Where(task => inAllSlots || preparedSlots.Contains(task.SlotKey))
            .Where(task => RollingUpdate.IsStopping(plan.State, task) || WillStopFirst(task))
            .Select(task => task.SlotKey).ToHashSet();
    }

    private bool WillStopFirst(ServiceTask task)
    {
        var isToBeReplaced = task.IsDesiredToRun() && progress.MustBeReplaced(task) && !task.Status.State.IsTerminal();
        // A task on a down node stops only after its replacement has started, so that must not wait for it.
        if (!isToBeReplaced || plan.IsHidden(task) || !progress.Order.StopsFirst(task))
            return false;
        // An unstarted task alone in its slot, as after a restart during a canary update, would wait for itself.
        return task.MayStart || plan.Active.Any(other => other.SlotKey == task.SlotKey && other.Id != task.Id);
    }
}
