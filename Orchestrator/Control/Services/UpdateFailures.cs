using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>Decides whether a rolling update has failed. A slot (replica) fails if its new task ends early or times
/// out, and the update fails if too many slots do. A new leader finds earlier failures in the tasks' restart records.
/// A task's <c>Meta.UpdatedAt</c> stands for the time of its last state change.</summary>
internal sealed class UpdateFailures(TaskPlan plan, Service service, UpdateContext update)
{
    private const string UpdateTogether = "If the services must be updated together, set their update parallelism to 0";

    private readonly Lazy<Dictionary<TaskSlot, ServiceTask>> _stoppingBySlot = new(() => plan.State.TasksOf(service.Id)
        .Values.Where(task => RollingUpdate.IsStopping(plan.State, task))
        .DistinctBy(task => task.SlotKey).ToDictionary(task => task.SlotKey));

    private TimeSpan Deadline => ServiceOptions.UpdateDeadline.Of(service.Spec);

    /// <summary>When the task's slot failed, through this task or an earlier new one; null if it has not.</summary>
    public DateTimeOffset? FailureAt(ServiceTask task)
    {
        if (update.StartedAt is null || !update.HasNewRevision(task))
            return null;
        if (update.Retries?.FirstFailure(task) is { } first)
            return update.Retries.IsExhausted(task, first) ? first : null; // counts only once the retries are used up
        // Resuming a failed update resets its start time. A task from the earlier attempt counts unless it has ended.
        if ((update.IsCreatedSinceStart(task) || !task.Status.State.IsTerminal()) && EndedEarlyOrTimedOut(task))
            return task.Meta.UpdatedAt;
        return task.Restart?.UpdateFailedAt is { } before && before >= update.StartedAt ? before : null;
    }

    /// <summary>The task ended or restarted within the monitor period, or missed the deadline to be ready.</summary>
    private bool EndedEarlyOrTimedOut(ServiceTask task)
    {
        if (task.Status.IsServing || task.Status.State == TaskState.Orphaned)
            return false;
        var runTime = task.Meta.UpdatedAt - task.RunningSince;
        var outlastedMonitor = !task.Status.AwaitsMinReady && runTime >= update.MonitorPeriod;
        // A pod that restarts in place never reaches a terminal state, so its restart counts as the failure.
        if (task is { Status.Restarts: > 0, Suspension: null } && !outlastedMonitor)
            return true;
        if (!task.Status.State.IsTerminal())
            return HasMissedDeadline(task);
        var hasCompletedForGood = task.Status.State == TaskState.Complete && Restarts.IsFinal(plan.State, task);
        return TaskExits.CountsAsFailure(task) && !outlastedMonitor && !hasCompletedForGood;
    }

    private bool HasMissedDeadline(ServiceTask task)
    {
        // A task that is prepared (Ready) waits for its predecessor to stop, and fails only if that takes too long.
        if (task is { Desired: TaskState.Ready, Status.State: TaskState.Ready })
            return _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var old)
                && plan.IsDue(StopDueAt(old) + Deadline);
        // The readiness deadline starts to run after any restart delay or wait for lower slots.
        var countsFromLastChange =
            task.Status.State == TaskState.Running || (plan.IsOrdered && OrderedStart.IsFirst(task));
        var start = countsFromLastChange ? task.Meta.UpdatedAt : Restarts.EarliestStartOf(task);
        return plan.IsDue((start > update.StartedAt ? start : update.StartedAt!.Value) + Deadline);
    }

    private DateTimeOffset StopDueAt(ServiceTask stopping) => stopping.Meta.UpdatedAt
        + (plan.State.SpecOf(stopping).Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);

    /// <summary>The changes that pause or roll back the update if it has failed; otherwise empty.</summary>
    public ImmutableArray<Change> FailureChanges()
    {
        if (update.StartedAt is null || update.Policy.FailureAction == FailureAction.Continue)
            return [];
        // Placement is checked first, because a placement problem also fails tasks.
        if ((PlacementFailure() ?? TaskFailure() ?? PeerFailure()) is not { } reason)
            return [];
        if (update.Status!.State == UpdateState.RollbackStarted)
            return [update.SetStatus(
                update.Status.WithMessage($"rollback paused {reason}") with { State = UpdateState.RollbackPaused })];
        var rollsBack = update.Policy.FailureAction == FailureAction.Rollback;
        if (rollsBack && OneShots.IsMigration(plan.State, service))
            reason += ". A migration is not rolled back, because its earlier version may not suit the data";
        else if (rollsBack
            && Revisions.RollBack(plan.State, service, $"update rolled back {reason}", plan.Now) is [_, ..] changes)
            return changes;
        var paused = update.Status.WithMessage($"update paused {reason}");
        return [update.SetStatus(paused with { State = UpdateState.Paused, HasFailed = true })];
    }

    private string? PlacementFailure()
    {
        if (update.NoNodeReason is not null && plan.IsDue(update.StartedAt!.Value + Deadline))
            return $"because {update.NoNodeReason}";
        var hasLostReplica = update.Status!.State == UpdateState.Updating && plan.Active.Any(HasLostReplica);
        return hasLostReplica && !plan.State.Nodes.Values.Any(node => NodeEligibility.Allows(node, service.Spec))
            ? "because a task has ended, and no node meets the new constraints"
            : null;
    }

    /// <summary>Whether the new task is unschedulable, and the old task that it replaces has ended. The replica then
    /// stays down unless the update is marked as failed, which restores the old template.</summary>
    private bool HasLostReplica(ServiceTask task) => UpdateDeadlocks.IsUnschedulable(task)
        && !update.NeedsUpdate(task) && task.Restart is { } restart
        && plan.Find(restart.Replaces) is { RunningSince: not null } old && old.Status.State.IsTerminal()
        && update.NeedsUpdate(old);

    private string? TaskFailure()
    {
        var failed = OneTaskPerFailedSlot();
        if (!(failed.Length > 0 && failed.Length > update.Policy.MaxFailureRatio * update.Status!.Slots))
            return null;
        var lastFailed = LastFailed(failed);
        // Some clustered databases reject peers with different settings, so a member updated alone never becomes ready.
        var mayNeedPeers = update.Policy.Parallelism > 0 && lastFailed.RunningSince is null
            && !DatabasePeers.OthersOf(plan.State, service).IsEmpty;
        return $"due to failure or early termination of task {lastFailed.Id}{ErrorSuffix(lastFailed)}"
            + (mayNeedPeers ? $". {UpdateTogether}" : "");
    }

    /// <summary>Fails the update if it has already broken another service of the same database cluster.</summary>
    private string? PeerFailure()
    {
        if (update.Status!.State != UpdateState.Updating || update.Policy.Parallelism == 0)
            return null;
        var brokenPeer = PeerOutages.BrokenByUpdate(plan.State, service, update.StartedAt!.Value);
        if (brokenPeer is null || !plan.Active.Any(task => task.Status.IsServing && update.NeedsUpdate(task)))
            return null;
        return $"due to failure of the update of {brokenPeer.Spec.Name}, which has the same image. {UpdateTogether}";
    }

    public ServiceTask[] OneTaskPerFailedSlot() =>
        [.. plan.Active.Where(task => FailureAt(task) is not null).DistinctBy(task => task.SlotKey)];

    /// <summary>The task that failed last, whose error is reported. It may have been replaced already.</summary>
    public ServiceTask LastFailed(ServiceTask[] failed)
    {
        var task = failed.MaxBy(FailureAt)!;
        if (EndedEarlyOrTimedOut(task) || task.Status.Restarts > 0 || task.Restart?.UpdateFailedAt is null)
            return task;
        return plan.Find(task.Restart.Replaces) ?? task;
    }

    public string ErrorSuffix(ServiceTask task) => task.Status switch
    {
        { Error.Length: > 0 } status => $": {status.Error}",
        { State: TaskState.Ready } when _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var former) =>
            $": task {former.Id}, which it replaces, has not stopped",
        { State: < TaskState.Running } => ": it did not start in time",
        _ => "",
    };
}
