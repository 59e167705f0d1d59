using Orchestrator.Control.Gateway;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>Tells the reconciler which tasks a rolling update or rollback replaces, how fast, and with which revision.
/// Everything is derived from the tasks: no counters are stored.</summary>
/// <remarks>As in Swarm, a slot is one replica's position. A task with <c>Run</c> above 0 belongs to a job.
/// <c>_plan.IsDue</c> tests whether a time has come, and otherwise requeues the service for that time.</remarks>
internal sealed class UpdateProgress
{
    /// <summary>How long the first new task must run before more slots are updated, so that a version that crashes on
    /// start replaces only a few tasks. With <see cref="FallbackTasks"/>, minReadySeconds applies instead.</summary>
    private static readonly TimeSpan MinRunTime = TimeSpan.FromSeconds(1);

    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly UpdateStatus? _status; // From is the revision before the update
    private readonly UpdateContext _update;
    private readonly UpdateCanaries _canaries;
    private readonly UpdateFailures _failures;
    private readonly HashSet<TaskSlot>? _slotsAllowedInRetry; // null unless a failed task is being retried
    private readonly Dictionary<TaskId, bool> _violatesConstraintsCache = [];
    private bool? _hasMetMinRunTime;

    public UpdateProgress(TaskPlan plan, Service service)
    {
        (_plan, _service, _status) = (plan, service, service.UpdateStatus);
        _update = new UpdateContext(plan, service);
        if (_update.IsRetrying) // no further slot is updated meanwhile
            _slotsAllowedInRetry = [.. _update.UpdatedSlots().Select(task => task.SlotKey)];
        _canaries = new UpdateCanaries(plan, service, _update);
        _failures = new UpdateFailures(plan, service, _update);
    }

    public UpdatePolicy Policy => _update.Policy;

    public int Parallelism => _update.Parallelism;

    public DateTimeOffset? FailureAt(ServiceTask task) => _failures.FailureAt(task);

    /// <summary>The failure time that the task's replacement inherits. Also set while retries are left.</summary>
    public DateTimeOffset? FailureToRecord(ServiceTask task) => _update.Retries?.FirstFailure(task) ?? FailureAt(task);

    public ImmutableArray<Change> FailureChanges() => _failures.FailureChanges();

    public Change? CompletionChange() =>
        new UpdateCompletion(_plan, _service, _update, _canaries, _failures).CompletionChange(this);

    // Which tasks to replace

    public bool MustBeReplaced(ServiceTask task) => CauseOf(task) is not null;

    /// <summary>Why the task must be replaced now: the update, or a move to another node. Otherwise null.</summary>
    public StopCause? CauseOf(ServiceTask task)
    {
        if (IsOutdated(task))
            return StopCause.Update;
        var cause = MoveCauseOf(task);
        if (cause is null || !OneShots.MigrationsUsing(_plan.State, _service).Any())
            return cause;
        // Like a job, a migration finishes where it is, and keeps its database. Only a drain's deadline stops them.
        _plan.RequeueAt(_plan.Now + OneShots.PollInterval);
        return null;
    }

    private StopCause? MoveCauseOf(ServiceTask task)
    {
        if (task is { Run: 0, Eviction.IsDrain: true })
            return NodeEviction.AwaitsDependents(_plan, task) ? null : StopCause.Drain;
        if (ViolatesConstraints(task))
            return StopCause.Constraints;
        return task is { Run: 0, Eviction.IsGraceful: true } ? StopCause.Rebalancing : null;
    }

    /// <summary>Whether the update may replace the task now. False for an old task that must still wait.</summary>
    public bool IsOutdated(ServiceTask task)
    {
        var isHalted = _status is { IsPaused: true } || _update.AwaitsJobOrNode;
        if (task.Run != 0 || isHalted || !_update.NeedsUpdate(task))
            return false;
        var awaitsRetry = _slotsAllowedInRetry is not null && !_slotsAllowedInRetry.Contains(task.SlotKey);
        return !_update.IsNodeBlocked(task) && !_canaries.AwaitsAnalysis(task) && !awaitsRetry;
    }

    private bool ViolatesConstraints(ServiceTask task)
    {
        if (task is not { Run: 0, PinnedNode: null, Status.State: TaskState.Running }
            || _plan.State.SpecOf(task).Template.Placement is not { Constraints.IsEmpty: false })
            return false;
        if (!_violatesConstraintsCache.TryGetValue(task.Id, out var violates))
            _violatesConstraintsCache[task.Id] = violates = TasksToEvict.UnmetConstraint(_plan.State, task) is not null
                && !TasksToEvict.IsKept(_plan.State, task);
        return violates;
    }

    /// <summary>The task that stays in each slot and replaces any other. The key is <see cref="SlotOf"/>.</summary>
    public Dictionary<TaskSlot, ServiceTask> Replacements()
    {
        var replacements = new Dictionary<TaskSlot, ServiceTask>();
        foreach (var task in _plan.Active)
            if (!MustBeReplaced(task))
                replacements.TryAdd(SlotOf(task), task);
        return replacements;
    }

    /// <summary>Whether scaling down should keep this old task, because the new template is still unproven.</summary>
    public bool IsKnownGood(ServiceTask task) =>
        _status is { State: UpdateState.Updating or UpdateState.Paused } && task.Revision == _status.From
        && (MinReadyPeriods.AppliesTo(_service.Spec)
            || (CanarySplit.IsCanaryStage(_service) && CanarySplit.IsRequested(_service.Spec)));

    // How fast, and in which order

    /// <summary>The update of the task's slot is still in progress, and counts against the parallelism.</summary>
    public bool IsUpdating(ServiceTask task)
    {
        if (!_update.HasNewRevision(task) || FailureAt(task) is not null
            || Restarts.IsFinal(_plan.State, task) || AwaitsOrderedStart(task))
            return false; // waiting for this slot would not advance the update
        var isStarting = !task.Status.IsServing || _update.Retries?.MustStabilize(task) == true;
        return isStarting || _update.Fallbacks?.AllowsNextSlot(task.SlotKey) == false || IsInUpdateDelay(task);
    }

    private bool IsInUpdateDelay(ServiceTask task)
    {
        var needsMinRunTime = Policy.Delay < MinRunTime && _update.Fallbacks is null && !HasMetMinRunTime;
        var delay = needsMinRunTime ? MinRunTime : Policy.Delay;
        return _update.IsCreatedSinceStart(task) && task.RunningSince + delay is { } delayEnd && !_plan.IsDue(delayEnd);
    }

    /// <summary>Also true if the minimum does not apply: outside an update, or with a shorter monitor period.</summary>
    private bool HasMetMinRunTime => _hasMetMinRunTime ??= _status is not { State: UpdateState.Updating }
        || _update.MonitorPeriod < MinRunTime || _plan.Active.Any(IsNewAndPastMinRunTime);

    private bool IsNewAndPastMinRunTime(ServiceTask task) => _update.IsCreatedSinceStart(task)
        && _update.HasNewRevision(task) && task.Status.IsServing && task.RunningSince + MinRunTime <= _plan.Now;

    /// <summary>Whether the task waits for lower slots, as in a StatefulSet. The update must not wait for it.</summary>
    public bool AwaitsOrderedStart(ServiceTask task) => _plan.IsOrdered && OrderedStart.AwaitsTurn(task);

    public bool StopsFirst(ServiceTask oldTask)
    {
        if (ExclusiveServices.IsOnePerSlot(_service.Spec) || ExclusiveServices.IsOnePerSlot(_plan.State.SpecOf(oldTask))
            || IsSingleWriter(oldTask) || (Policy.Order is null && IsOutdated(oldTask) && HasNetworkSidecar(oldTask)))
            return true;
        if (StaysBesideCanary(oldTask))
            return false;
        var order = Policy.Order ?? (IsOutdated(oldTask) ? DefaultUpdateOrder : UpdateOrder.StartFirst);
        return order == UpdateOrder.StopFirst;
    }

    /// <summary>Such a sidecar joins a replacement only after the old task has stopped, so start-first would send
    /// requests to a task without it.</summary>
    private bool HasNetworkSidecar(ServiceTask task) => _plan.State.DependentTasksOf(task.Id).Values
        .Any(dependent => ServiceOptions.NetworkFrom.IsSet(_plan.State.SpecOf(dependent)));

    /// <summary>As with Kubernetes' strategy Recreate: no new task starts until the old ones of all slots have stopped.
    /// A disruption budget could never allow that.</summary>
    public bool Recreates(ServiceTask task) => Policy is { Order: UpdateOrder.StopFirst, Parallelism: 0 }
        && WorkloadUpdates.AppliesTo(_service.Spec) && !DisruptionCheck.HasBudget(_plan.State, task);

    /// <summary>A removed ingress route still needs a running task until another service has taken it over.</summary>
    private UpdateOrder DefaultUpdateOrder => DefaultOrder.Of(
        _service.FormerRoutes is null ? _service.Spec : RouteCutovers.EffectiveSpec(_plan.State, _service));

    public bool IsSingleWriter(ServiceTask task) => _update.IsSingleWriter(task);

    /// <summary>Whether the old task must keep serving, because its replacement has not proved stable yet.</summary>
    public bool AwaitsStability(ServiceTask old, ServiceTask replacement) =>
        (_update.Fallbacks is not null || _update.Retries?.MustStabilize(replacement) == true
            || AwaitsMinReadySeconds(replacement))
        && IsOutdated(old) && !StopsFirst(old);

    /// <summary>A manifest's <c>minReadySeconds</c> is stored as the update's delay.</summary>
    private bool AwaitsMinReadySeconds(ServiceTask task) => Policy.Delay > TimeSpan.Zero
        && WorkloadUpdates.AppliesTo(_service.Spec) && (!task.Status.IsServing || IsInUpdateDelay(task));

    /// <summary>Whether to restart the old task if it ends, because retrying the new one can take minutes.</summary>
    public bool RestartsDuringRetry(ServiceTask old, ServiceTask replacement) =>
        _update.IsRetrying && AwaitsStability(old, replacement);

    // Which revision a created task gets

    /// <summary>The template revision for a task that is restarted or moved, or for a new slot if null.</summary>
    public ulong RevisionFor(ServiceTask? replaced)
    {
        if (replaced is null)
            return RevisionOfNewSlot();
        // Jobs and Kubernetes' OnDelete strategy come first, because they have no rolling update.
        if (replaced.Run > 0)
            return _service.Job?.Runs.FirstOrDefault(run => run.Number == replaced.Run)?.Revision ?? replaced.Revision;
        if (WorkloadUpdates.IsOnDelete(_service.Spec) && !_update.NeedsUpdate(replaced) && !IsBrokenNewTask(replaced))
            return IsRestartOfPod(replaced) ? replaced.Revision : _service.TemplateRevision;
        // A slot keeps its revision while the update waits, is paused or tests canaries. The exception is a failed slot
        // of a paused update, which returns to the previous revision.
        return _status switch
        {
            { From: not null } when _update.AwaitsJobOrNode || _update.IsRetrying => replaced.Revision,
            { State: UpdateState.Paused, From: { } previous } when IsBrokenNewTask(replaced) && !IsMigration =>
                previous,
            { IsPaused: true } or { State: UpdateState.Updating, Canary: > 0 } => replaced.Revision,
            _ => _service.TemplateRevision,
        };
    }

    public ulong RevisionOfReplacement(ServiceTask oldTask) =>
        IsOutdated(oldTask) ? _service.TemplateRevision : RevisionFor(oldTask);

    /// <summary>A new slot gets the previous revision while the update waits, is paused or tests canaries.</summary>
    private ulong RevisionOfNewSlot()
    {
        var isPausedOrCanary = _status is { State: UpdateState.Paused } or { State: UpdateState.Updating, Canary: > 0 };
        var usesPrevious = _update.AwaitsJobOrNode || _update.IsRetrying || isPausedOrCanary;
        return usesPrevious && _status?.From is { } previous ? previous : _service.TemplateRevision;
    }

    /// <summary>An exit, or a stop that locks a volume for a backup or move, is like a container restart in Kubernetes.
    /// Any other eviction, or the loss of the node, is like the deletion of the pod.</summary>
    private static bool IsRestartOfPod(ServiceTask task) => VolumeLocks.EvictedByLock(task)
        || task is { Eviction: null, Status.State: TaskState.Failed or TaskState.Complete };

    /// <summary>A migration never falls back to its earlier version, which may undo the new schema.</summary>
    private bool IsMigration => OneShots.IsMigration(_plan.State, _service);

    private bool IsBrokenNewTask(ServiceTask task) =>
        _update.HasNewRevision(task) && (TaskExits.HasFailed(task) || IsAbandonedTask(task));

    /// <summary>Whether the update failed before this task ran. Its slot then returns to the old template.</summary>
    public bool IsAbandonedTask(ServiceTask task) =>
        _status is { State: UpdateState.Paused, HasFailed: true, From: not null } && _update.HasNewRevision(task)
        && task.Meta.CreatedAt >= _status.StartedAt && task.Status.State < TaskState.Running && !IsMigration
        && !_plan.Active.Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey);

    // Canaries and their baselines (the old tasks that keep running beside them)

    public long CanariesLeft => _canaries.CanariesLeft;

    /// <summary>A baseline stays until the promotion, even after a scale-up, unless it must leave its node.</summary>
    public bool StaysBesideCanary(ServiceTask task) =>
        task.Eviction is null && _canaries.CanBeBaseline(task) && !ViolatesConstraints(task);

    /// <summary>The in-memory key that matches a task with its replacement: normally its slot. Only one task per key is
    /// kept, so a canary gets a key of its own while the update may not replace its baseline, as in a pause.</summary>
    public TaskSlot SlotOf(ServiceTask task)
    {
        // After the update has failed, a canary counts only while it runs and is not being evicted.
        var isCanary = _canaries.NeedsBaselineTasks && _update.HasNewRevision(task)
            && (!_status!.HasFailed || task is { Status.State: TaskState.Running, Eviction: null });
        var needsOwnKey = isCanary && _plan.Active.Any(other => other.SlotKey == task.SlotKey && IsKeptBaseline(other));
        return needsOwnKey ? task.SlotKey with { Number = ~task.Slot } : task.SlotKey; // ~ makes even 0 negative
    }

    private bool IsKeptBaseline(ServiceTask task) => _canaries.CanBeBaseline(task) && !IsOutdated(task);
}
