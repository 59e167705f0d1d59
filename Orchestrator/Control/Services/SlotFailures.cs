namespace Orchestrator.Control.Services;

/// <summary>Finds the slots (replicas) in which a rolling update has failed: their new task has ended early, or has
/// missed the deadline to start serving.</summary>
/// <remarks>The replacement of a failed task inherits the time of the failure, so a new leader counts the same slots. A
/// task's <c>Meta.UpdatedAt</c> stands for the time of its last state change. <c>plan.IsDue</c> tests whether a time
/// has come, and otherwise requeues the service.</remarks>
internal sealed class SlotFailures(TaskPlan plan, Service service, UpdateContext update)
{
    private Dictionary<TaskSlot, ServiceTask> StoppingBySlot => field ??= plan.State.TasksOf(service.Id).Values
        .Where(task => RollingUpdate.IsStopping(plan.State, task))
        .DistinctBy(task => task.SlotKey).ToDictionary(task => task.SlotKey);

    /// <summary>When the update failed in this task's slot; null if it has not, or if the task is old.</summary>
    public DateTimeOffset? FailureAt(ServiceTask task)
    {
        if (update.StartedAt is null || !update.HasNewRevision(task))
            return null;
        // 1. A Kubernetes workload's failure counts only once its retries are used up.
        if (update.Retries?.FirstFailure(task) is { } first)
            return update.Retries.IsExhausted(task, first) ? first : null;
        // 2. This task has failed. Resuming an update resets its start, which forgives the tasks that ended before.
        var isFromEarlierAttempt = !update.IsCreatedSinceStart(task) && task.Status.State.IsTerminal();
        if (!isFromEarlierAttempt && EndedEarlyOrTimedOut(task))
            return task.Meta.UpdatedAt;
        // 3. A task that this one replaces has failed.
        return task.Restart?.UpdateFailedAt is { } inherited && inherited >= update.StartedAt ? inherited : null;
    }

    /// <summary>The failure time that the task's replacement inherits. Suppose that a task crashes at 10:00 and is
    /// retried. This returns 10:00, from which the deadline of the retries is measured. <see cref="FailureAt"/> returns
    /// null until the retries are used up, and 10:00 after that.</summary>
    public DateTimeOffset? FailureToRecord(ServiceTask task) => update.Retries?.FirstFailure(task) ?? FailureAt(task);

    public ServiceTask[] OneTaskPerFailedSlot() =>
        [.. plan.Active.Where(task => FailureAt(task) is not null).DistinctBy(task => task.SlotKey)];

    /// <summary>The task that failed last, whose error is reported. It may have been replaced already.</summary>
    public ServiceTask LastFailed(ServiceTask[] failed)
    {
        var task = failed.MaxBy(FailureAt)!;
        var hasFailedItself = EndedEarlyOrTimedOut(task) || task.Status.Restarts > 0;
        if (!hasFailedItself && task.Restart is { UpdateFailedAt: not null } inherited)
            return plan.Find(inherited.Replaces) ?? task;
        return task;
    }

    public string ErrorSuffix(ServiceTask task) => task.Status switch
    {
        { Error.Length: > 0 } status => $": {status.Error}",
        { State: TaskState.Ready } when StoppingBySlot.TryGetValue(task.SlotKey, out var former) =>
            $": task {former.Id}, which it replaces, has not stopped",
        { State: < TaskState.Running } => ": it did not start in time",
        _ => "",
    };

    /// <summary>The task ended or restarted within the monitor period, or missed the deadline to serve.</summary>
    private bool EndedEarlyOrTimedOut(ServiceTask task)
    {
        if (task.Status.IsServing || task.Status.State == TaskState.Orphaned)
            return false; // a task is orphaned by a fault of its node, not of the new version
        // A pod that restarts in place never reaches a terminal state, so its restart counts as the failure.
        if (task is { Status.Restarts: > 0, Suspension: null } && !HasOutlastedMonitor(task))
            return true;
        if (!task.Status.State.IsTerminal())
            return HasMissedDeadline(task);
        var hasSucceeded = task.Status.State == TaskState.Complete
            && (Restarts.IsFinal(plan.State, task) || update.HasCompletedBatch(task));
        return TaskExits.CountsAsFailure(task) && !HasOutlastedMonitor(task) && !hasSucceeded;
    }

    /// <summary>By its last state change, the task had run for the min-ready and the monitor period.</summary>
    private bool HasOutlastedMonitor(ServiceTask task) => !task.Status.AwaitsMinReady
        && task.RunningSince is { } start && task.Meta.UpdatedAt - start >= update.MonitorPeriod;

    private bool HasMissedDeadline(ServiceTask task)
    {
        var timeout = ServiceOptions.UpdateDeadline.Of(service.Spec);
        // In Docker's state Ready, a task is set up but not started. It fails only if its predecessor does not stop.
        if (task is { Desired: TaskState.Ready, Status.State: TaskState.Ready })
            return StoppingBySlot.TryGetValue(task.SlotKey, out var old)
                && plan.IsObserved(old, GracePeriodEndOf(old) + timeout);
        var (waitStart, updateStart) = (WaitStartOf(task), update.StartedAt!.Value);
        return plan.IsObserved(task, (waitStart > updateStart ? waitStart : updateStart) + timeout);
    }

    /// <summary>Since when the task has been expected to serve. A restart delay does not count.</summary>
    private DateTimeOffset WaitStartOf(ServiceTask task)
    {
        // In two cases, the wait may have begun as late as the task's last state change. A running task may have been
        // serving before that change. In an ordered service, a slot's first task waits for the lower slots.
        if (task.Status.State == TaskState.Running || (plan.IsOrdered && OrderedStart.IsFirst(task)))
            return task.Meta.UpdatedAt;
        return Restarts.EarliestStartOf(task);
    }

    private DateTimeOffset GracePeriodEndOf(ServiceTask stopping) => stopping.Meta.UpdatedAt
        + (plan.State.SpecOf(stopping).Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);
}
