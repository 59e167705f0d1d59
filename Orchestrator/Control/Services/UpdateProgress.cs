using Orchestrator.Control.Gateway;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Services;

/// <summary>Derives the progress of a service's rolling update or rollback from its tasks: which tasks to replace,
/// which template a new task gets, and whether the update has failed or completed.</summary>
/// <remarks>No counters are stored. Failures are kept in the tasks' restart records, so that a new leader reaches the
/// same result. As in Swarm, a slot is one replica's position. A task with <c>Run</c> above 0 belongs to a job. A
/// canary update changes only a few slots, until the user or an analysis of the error rates promotes it.</remarks>
internal sealed class UpdateProgress
{
    private const string UpdateTogether = "If the services must be updated together, set their update parallelism to 0";

    /// <summary>How long the first new task must run before more slots are updated, so that a version that crashes on
    /// start replaces only a few tasks. With <see cref="FallbackTasks"/>, minReadySeconds applies instead.</summary>
    private static readonly TimeSpan MinRunTime = TimeSpan.FromSeconds(1);

    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly UpdateStatus? _status;
    private readonly UpToDate _upToDate;
    private readonly Lazy<Dictionary<TaskSlot, ServiceTask>> _stoppingBySlot;

    /// <summary>The update waits for a job or for an eligible node. Tasks keep their templates meanwhile.</summary>
    private readonly bool _isBlocked;

    /// <summary>Why a global service's update waits: no node meets its new constraints. Otherwise null.</summary>
    private readonly string? _noNodeReason;

    private readonly Dictionary<TaskId, bool> _violatesConstraintsCache = [];

    /// <summary>The canary tasks under analysis before this reconciliation; null without an analysis.</summary>
    private readonly ILookup<TaskSlot, ServiceTask>? _canaries;
    private readonly bool _hasAllCanaries;
    private readonly RolloutRetries? _retries; // null unless failed tasks are retried, as for a Kubernetes workload
    private readonly FallbackTasks? _fallbacks; // null unless old tasks stay during the new ones' minReadySeconds

    /// <summary>The slots that have a task of the new template. Null unless a failed task is being retried.</summary>
    private readonly HashSet<TaskSlot>? _slotsDuringRetry;
    private bool? _hasMetMinRunTime;
    private bool? _keepsOldTasks;

    /// <summary>Null if no update is in progress, the template is unchanged, or version 0.1 began the update.</summary>
    private readonly DateTimeOffset? _startedAt;

    public UpdateProgress(TaskPlan plan, Service service)
    {
        (_plan, _service, _status) = (plan, service, service.UpdateStatus);
        _upToDate = new UpToDate(plan.State, service);
        _stoppingBySlot = new(() => plan.State.TasksOf(service.Id).Values
            .Where(task => RollingUpdate.IsStopping(plan.State, task))
            .DistinctBy(task => task.SlotKey).ToDictionary(task => task.SlotKey));
        _startedAt = _status is { IsInProgress: true, From: { } from } && from != service.TemplateRevision
            ? _status.StartedAt
            : null;
        var isRollback = _status?.State is UpdateState.RollbackStarted or UpdateState.RollbackPaused;
        Policy = (isRollback ? service.Spec.Rollback : service.Spec.Update) ?? new UpdatePolicy();
        if (Policy.FailureAction != FailureAction.Continue)
            _noNodeReason = GlobalTasks.ReasonToBlockUpdate(plan.State, service);
        _isBlocked = _noNodeReason is not null || UpdateGate.IsBlocked(plan.State, service);
        _fallbacks = FallbackTasks.Of(plan, service, Parallelism);
        if (_startedAt is { } startedAt && RolloutRetries.AppliesTo(service))
            _retries = new RolloutRetries(plan, service, startedAt, MonitorPeriod);
        if (_retries is { IsRetrying: true })
            _slotsDuringRetry = [.. UpdatedSlots().Select(task => task.SlotKey)];
        if (!CanaryAnalysis.Applies(service))
            return;
        _canaries = plan.Active.Where(HasNewTemplate).ToLookup(task => task.SlotKey);
        _hasAllCanaries = CanariesLeft <= 0;
    }

    public UpdatePolicy Policy { get; }

    public int Parallelism => Policy.Parallelism is 0 or > int.MaxValue ? int.MaxValue : (int)Policy.Parallelism;

    private TimeSpan MonitorPeriod => Policy.Monitor ?? Defaults.UpdateMonitor;

    private TimeSpan Deadline => ServiceOptions.UpdateDeadline.Of(_service.Spec);

    private bool IsBlockedOrRetrying => _isBlocked || _slotsDuringRetry is not null;

    private bool HasNewTemplate(ServiceTask task) => task.Revision == _service.TemplateRevision;

    /// <summary>Whether the task must be replaced, either with the new template or on another node.</summary>
    public bool MustBeReplaced(ServiceTask task) => CauseOf(task) is not null;

    /// <returns>null unless the task <see cref="MustBeReplaced"/></returns>
    public StopCause? CauseOf(ServiceTask task)
    {
        if (IsOutdated(task))
            return StopCause.Update;
        if (task is { Run: 0, Eviction.IsDrain: true })
            return StopCause.Drain;
        if (ViolatesConstraints(task))
            return StopCause.Constraints;
        return task is { Run: 0, Eviction.IsGraceful: true } ? StopCause.Rebalancing : null;
    }

    private bool ViolatesConstraints(ServiceTask task)
    {
        if (task is not { Run: 0, PinnedNode: null, Status.State: TaskState.Running }
            || _plan.State.SpecOf(task).Template.Placement is not { Constraints.IsEmpty: false })
            return false;
        if (!_violatesConstraintsCache.TryGetValue(task.Id, out var violates))
            _violatesConstraintsCache[task.Id] = violates = TasksToEvict.UnmetConstraint(_plan.State, task) is not null
                && !TasksToEvict.IsKeptByBudget(_plan.State, task);
        return violates;
    }

    /// <summary>Whether the task has an old template, and the update may replace it now.</summary>
    public bool IsOutdated(ServiceTask task)
    {
        var isHalted = _status is { IsPaused: true } || _isBlocked;
        if (task.Run != 0 || isHalted || _upToDate.Includes(task))
            return false;
        return !IsNodeBlocked(task) && !AwaitsAnalysis(task) && !AwaitsRetry(task);
    }

    /// <summary>While a failed task is retried, the slots that have no new task yet keep their old template.</summary>
    private bool AwaitsRetry(ServiceTask task) => _slotsDuringRetry?.Contains(task.SlotKey) == false;

    /// <summary>Whether the old task must keep serving, because its replacement has not proved stable yet.</summary>
    public bool AwaitsStability(ServiceTask old, ServiceTask replacement) =>
        (_fallbacks is not null || _retries?.MustStabilize(replacement) == true) && IsOutdated(old) && !StopsFirst(old);

    /// <summary>Whether to restart the old task if it ends, because retrying the new one can take minutes.</summary>
    public bool RestartsDuringRetry(ServiceTask old, ServiceTask replacement) =>
        _slotsDuringRetry is not null && AwaitsStability(old, replacement);

    /// <summary>Whether the task keeps its old template until the canary analysis ends, which can take hours. Meanwhile
    /// the task is restarted and rescheduled as during a paused update. If the canary in its slot is unschedulable,
    /// the task is replaced anyway, because the canary may need its resources.</summary>
    private bool AwaitsAnalysis(ServiceTask task)
    {
        if (_canaries is null || !_canaries.Contains(task.SlotKey))
            return _hasAllCanaries; // false without an analysis
        return CanRunBesideCanary(task) && !_canaries[task.SlotKey].All(UpdateDeadlocks.IsUnschedulable);
    }

    /// <summary>The new task of each slot, which replaces the old one. The key is <see cref="SlotOf"/>.</summary>
    public Dictionary<TaskSlot, ServiceTask> Replacements()
    {
        var replacements = new Dictionary<TaskSlot, ServiceTask>();
        foreach (var task in _plan.Active)
            if (!MustBeReplaced(task))
                replacements.TryAdd(SlotOf(task), task);
        return replacements;
    }

    /// <inheritdoc cref="WritableMounts.NeedSingleWriter(TaskTemplate, UpdateOrder?)"/>
    public bool IsSingleWriter(ServiceTask task) =>
        WritableMounts.NeedSingleWriter(_plan.State.SpecOf(task).Template, Policy.Order);

    public bool StopsFirst(ServiceTask oldTask)
    {
        if (ExclusiveServices.IsOnePerSlot(_service.Spec) || ExclusiveServices.IsOnePerSlot(_plan.State.SpecOf(oldTask))
            || IsSingleWriter(oldTask))
            return true;
        if (StaysBesideCanary(oldTask))
            return false;
        var order = Policy.Order ?? (IsOutdated(oldTask) ? DefaultUpdateOrder : UpdateOrder.StartFirst);
        return order == UpdateOrder.StopFirst;
    }

    /// <summary>A route that was removed from the spec may still be served, and then needs a running task.</summary>
    private UpdateOrder DefaultUpdateOrder => DefaultOrder.Of(
        _service.FormerRoutes is null ? _service.Spec : RouteCutovers.EffectiveSpec(_plan.State, _service));

    /// <summary>Whether the old task keeps running beside its slot's canary until the promotion. This applies if every
    /// slot gets a canary, as with a single replica. The old task serves the requests that the canary does not get, and
    /// is the baseline of the analysis, even if the service is scaled up meanwhile.</summary>
    public bool StaysBesideCanary(ServiceTask task) =>
        task.Eviction is null && CanRunBesideCanary(task) && !ViolatesConstraints(task);

    private bool CanRunBesideCanary(ServiceTask task) =>
        KeepsOldTasks && !_upToDate.RunsTemplate(task) && !IsSingleWriter(task)
        && !ExclusiveServices.IsOnePerSlot(_plan.State.SpecOf(task));

    /// <summary>The in-memory key that matches a task with its replacement. A canary that runs beside an old task gets
    /// a negative slot number, so that neither task counts as the other's replacement.</summary>
    public TaskSlot SlotOf(ServiceTask task)
    {
        // After the update has failed, a canary counts only while it runs and is not being evicted.
        var isCanary = KeepsOldTasks && HasNewTemplate(task)
            && (!_status!.HasFailed || task is { Status.State: TaskState.Running, Eviction: null });
        var isBesideOldTask = isCanary && _plan.Active
            .Any(other => other.SlotKey == task.SlotKey && CanRunBesideCanary(other) && !IsOutdated(other));
        return isBesideOldTask ? task.SlotKey with { Number = ~task.Slot } : task.SlotKey;
    }

    /// <summary>Whether scaling down should keep this old task, because the new template is still unproven.</summary>
    public bool IsKnownGood(ServiceTask task) =>
        _status is { State: UpdateState.Updating or UpdateState.Paused } && task.Revision == _status.From
        && (MinReadyPeriods.AppliesTo(_service.Spec)
            || (CanarySplit.IsCanaryStage(_service) && CanarySplit.IsRequested(_service.Spec)));

    /// <summary>True if every slot gets a canary, but a traffic split or an analysis still needs old tasks.</summary>
    private bool KeepsOldTasks => _keepsOldTasks ??= CanarySplit.IsCanaryStage(_service)
        && CanarySplit.IsRequested(_service.Spec) && !ExclusiveServices.IsOnePerSlot(_service.Spec)
        && Math.Min(_status!.Slots, SlotCount) <= _status.Canary;

    /// <summary>The template revision for a task's replacement, or for a new slot if no task is given.</summary>
    public ulong RevisionFor(ServiceTask? replaced)
    {
        if (replaced is null)
            return RevisionOfNewSlot();
        // Jobs and Kubernetes' OnDelete strategy come first, because they have no rolling update.
        if (replaced.Run > 0)
            return _service.Job?.Runs.FirstOrDefault(run => run.Number == replaced.Run)?.Revision ?? replaced.Revision;
        if (WorkloadUpdates.IsOnDelete(_service.Spec) && _upToDate.Includes(replaced) && !IsFailedUpdateTask(replaced))
            return IsRestartOfPod(replaced) ? replaced.Revision : _service.TemplateRevision;
        return TemplateOfReplacement(replaced);
    }

    /// <summary>A new slot gets the previous template while the update waits, is paused or tests canaries.</summary>
    private ulong RevisionOfNewSlot()
    {
        var isPausedOrCanary = _status is { State: UpdateState.Paused } or { State: UpdateState.Updating, Canary: > 0 };
        var usesPrevious = IsBlockedOrRetrying || isPausedOrCanary;
        return usesPrevious && _status?.From is { } previous ? previous : _service.TemplateRevision;
    }

    /// <summary>A slot keeps its template while the update waits, is paused or tests canaries. The exception is a
    /// failed slot of a paused update, which returns to the previous template.</summary>
    private ulong TemplateOfReplacement(ServiceTask replaced) => _status switch
    {
        { From: not null } when IsBlockedOrRetrying => replaced.Revision,
        { State: UpdateState.Paused, From: { } previous } when IsFailedUpdateTask(replaced) => previous,
        { IsPaused: true } or { State: UpdateState.Updating, Canary: > 0 } => replaced.Revision,
        _ => _service.TemplateRevision,
    };

    /// <summary>A crash or backup counts as a Kubernetes pod restart; eviction or node loss as a deletion.</summary>
    private static bool IsRestartOfPod(ServiceTask task) => VolumeLocks.EvictedByLock(task)
        || task is { Eviction: null, Status.State: TaskState.Failed or TaskState.Complete };

    public ulong RevisionOfReplacement(ServiceTask oldTask) =>
        IsOutdated(oldTask) ? _service.TemplateRevision : RevisionFor(oldTask);

    /// <summary>Whether the task waits for lower slots, as in a StatefulSet. The update must not wait for it.</summary>
    public bool AwaitsOrderedStart(ServiceTask task) => _plan.IsOrdered && OrderedStart.AwaitsTurn(task);

    /// <summary>The update of the task's slot is still in progress, and counts against the parallelism.</summary>
    public bool IsUpdating(ServiceTask task)
    {
        if (!HasNewTemplate(task) || FailureAt(task) is not null
            || Restarts.IsFinal(_plan.State, task) || AwaitsOrderedStart(task))
            return false; // waiting for this slot would not advance the update
        var isStarting = !task.Status.IsServing || _retries?.MustStabilize(task) == true;
        return isStarting || _fallbacks?.AllowsNextSlot(task.SlotKey) == false || IsInUpdateDelay(task);
    }

    private bool IsInUpdateDelay(ServiceTask task)
    {
        var needsMinRunTime = Policy.Delay < MinRunTime && _fallbacks is null && !HasMetMinRunTime;
        var delay = needsMinRunTime ? MinRunTime : Policy.Delay;
        return IsCreatedInUpdate(task) && task.RunningSince + delay is { } delayEnd && !_plan.IsDue(delayEnd);
    }

    /// <summary>Also true if the minimum does not apply: outside an update, or with a shorter monitor period.</summary>
    private bool HasMetMinRunTime => _hasMetMinRunTime ??= _status is not { State: UpdateState.Updating }
        || MonitorPeriod < MinRunTime || _plan.Active.Any(HasServedMinRunTime);

    private bool HasServedMinRunTime(ServiceTask task) => IsCreatedInUpdate(task) && HasNewTemplate(task)
        && task.Status.IsServing && task.RunningSince + MinRunTime <= _plan.Now;

    private bool IsFailedUpdateTask(ServiceTask task) =>
        HasNewTemplate(task) && (TaskExits.HasFailed(task) || IsAbandonedTask(task));

    /// <summary>Whether the update failed before this task ran. Its slot then returns to the old template.</summary>
    public bool IsAbandonedTask(ServiceTask task) =>
        _status is { State: UpdateState.Paused, HasFailed: true, From: not null } && HasNewTemplate(task)
        && task.Meta.CreatedAt >= _status.StartedAt && task.Status.State < TaskState.Running
        && !_plan.Active.Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey);

    /// <summary>The task is pinned to a node that accepts no task of the new template.</summary>
    private bool IsNodeBlocked(ServiceTask task) => NodeEviction.IsNodeBlocked(_plan.State, task)
        || (task.PinnedNode is { } nodeId
            && NodeEligibility.RejectionOf(_plan.State.Node(nodeId)!, _service.Spec) is not null);

    /// <summary>When this task, or an earlier task of the update in its slot, failed; null if none did.</summary>
    public DateTimeOffset? FailureAt(ServiceTask task)
    {
        if (_startedAt is null || !HasNewTemplate(task))
            return null;
        if (_retries?.FirstFailure(task) is { } first)
            return _retries.IsExhausted(task, first) ? first : null; // counts only once the retries are used up
        // A task from before the update was resumed counts too, unless it has already ended.
        if ((IsCreatedInUpdate(task) || !task.Status.State.IsTerminal()) && CountsAsUpdateFailure(task))
            return task.Meta.UpdatedAt;
        return task.Restart?.UpdateFailedAt is { } before && before >= _startedAt ? before : null;
    }

    /// <summary>The <see cref="RestartRecord.UpdateFailedAt"/> of the task's replacement.</summary>
    public DateTimeOffset? FailureToRecord(ServiceTask task) => _retries?.FirstFailure(task) ?? FailureAt(task);

    /// <summary>The changes that pause or roll back the update if it has failed; otherwise empty.</summary>
    public ImmutableArray<Change> FailureChanges()
    {
        if (_startedAt is null || Policy.FailureAction == FailureAction.Continue || FailureReason() is not { } reason)
            return [];
        if (_status!.State == UpdateState.RollbackStarted)
            return [SetStatus(
                _status.WithMessage($"rollback paused {reason}") with { State = UpdateState.RollbackPaused })];
        if (Policy.FailureAction == FailureAction.Rollback
            && Revisions.RollBack(_plan.State, _service, $"update rolled back {reason}", _plan.Now) is [_, ..] changes)
            return changes;
        var paused = _status.WithMessage($"update paused {reason}");
        return [SetStatus(paused with { State = UpdateState.Paused, HasFailed = true })];
    }

    /// <returns>why the update failed, or null. Placement is checked first, because it also fails tasks.</returns>
    private string? FailureReason() => PlacementFailure() ?? TaskFailure() ?? PeerFailure();

    private string? PlacementFailure()
    {
        if (_noNodeReason is not null && _plan.IsDue(_startedAt!.Value + Deadline))
            return $"because {_noNodeReason}";
        var hasLostReplica = _status!.State == UpdateState.Updating && _plan.Active.Any(HasLostReplica);
        return hasLostReplica && !_plan.State.Nodes.Values.Any(node => NodeEligibility.Allows(node, _service.Spec))
            ? "because a task has ended, and no node meets the new constraints"
            : null;
    }

    private string? TaskFailure()
    {
        var failed = FailedTasks();
        if (!(failed.Length > 0 && failed.Length > Policy.MaxFailureRatio * _status!.Slots))
            return null;
        var lastFailed = LastFailed(failed);
        // Some clustered databases reject peers with different settings, so a member updated alone never becomes ready.
        var mayNeedPeers = Policy.Parallelism > 0 && lastFailed.RunningSince is null
            && !DatabasePeers.OthersOf(_plan.State, _service).IsEmpty;
        return $"due to failure or early termination of task {lastFailed.Id}{ErrorSuffix(lastFailed)}"
            + (mayNeedPeers ? $". {UpdateTogether}" : "");
    }

    /// <summary>Fails the update if it has already broken another service of the same database cluster.</summary>
    private string? PeerFailure()
    {
        if (_status!.State != UpdateState.Updating || Policy.Parallelism == 0)
            return null;
        var brokenPeer = PeerOutages.BrokenByUpdate(_plan.State, _service, _startedAt!.Value);
        if (brokenPeer is null || !_plan.Active.Any(task => task.Status.IsServing && !_upToDate.Includes(task)))
            return null;
        return $"due to failure of the update of {brokenPeer.Spec.Name}, which has the same image. {UpdateTogether}";
    }

    /// <summary>Whether the new task is unschedulable, and the old task that it replaces has ended. The replica then
    /// stays down unless the update is marked as failed, which restores the old template.</summary>
    private bool HasLostReplica(ServiceTask task) => UpdateDeadlocks.IsUnschedulable(task)
        && _upToDate.Includes(task) && task.Restart is { } restart
        && _plan.Find(restart.Replaces) is { RunningSince: not null } old && old.Status.State.IsTerminal()
        && !_upToDate.Includes(old);

    /// <summary>One task for each slot in which the update has failed.</summary>
    private ServiceTask[] FailedTasks() =>
        [.. _plan.Active.Where(task => FailureAt(task) is not null).DistinctBy(task => task.SlotKey)];

    /// <summary>The task that failed last, whose error is reported. It may have been replaced already.</summary>
    private ServiceTask LastFailed(ServiceTask[] failed)
    {
        var task = failed.MaxBy(FailureAt)!;
        if (CountsAsUpdateFailure(task) || task.Status.Restarts > 0 || task.Restart?.UpdateFailedAt is null)
            return task;
        return _plan.Find(task.Restart.Replaces) ?? task;
    }

    /// <summary>How many more slots may be updated before the canaries are promoted.</summary>
    public long CanariesLeft =>
        _status is { IsInProgress: true, Canary: > 0 } ? _status.Canary - UpdatedSlots().Count : long.MaxValue;

    /// <summary>All canaries have served for the monitor period, so the update can pause for promotion.</summary>
    private bool AreCanariesReady()
    {
        if (_status is not { IsInProgress: true, Canary: > 0 })
            return false;
        var canaries = UpdatedSlots();
        return canaries.Count >= CanaryCount && canaries.All(
            task => task.Status.IsServing && task.RunningSince + MonitorPeriod is { } end && _plan.IsDue(end));
    }

    private int CanaryCount => KeepsOldTasks ? Math.Min(SlotCount, _status!.Canary) : _status!.Canary;

    private int SlotCount => _plan.Active.DistinctBy(task => task.SlotKey).Count();

    /// <summary>One task for each slot that has the new template, including canaries from before a pause.</summary>
    private List<ServiceTask> UpdatedSlots() =>
        _startedAt is null ? [] : [.. _plan.Active.Where(HasNewTemplate).DistinctBy(task => task.SlotKey)];

    /// <summary>The change that completes the update, or pauses it for promotion; null if neither is due.</summary>
    public Change? CompletionChange()
    {
        if (_status is not { IsInProgress: true } || IsCompletionBlocked())
            return null;
        var isUnverified = _plan.State.AwaitsVerification(_service); // scaled to zero: the template has not run
        if (isUnverified && QuotaHeadroom.MaxReplicas(_plan.State, _service) > 0)
            return null; // the autoscaler starts a task
        var failed = FailedTasks();
        if (HasUnfinishedSlot(failed))
            return AreCanariesReady() ? SetStatus(AwaitingPromotion(_status)) : null;
        var monitorEnd = _plan.Active.Where(IsCreatedInUpdate).Max(task => task.RunningSince) + MonitorPeriod;
        if (monitorEnd is { } until && !_plan.IsDue(until))
            return null;
        return SetStatus(Completed(_status, failed, isUnverified) with
        {
            State = _status.State == UpdateState.Updating ? UpdateState.Completed : UpdateState.RollbackCompleted,
            CompletedAt = _plan.Now,
        });
    }

    private bool IsCompletionBlocked() =>
        (CanaryAnalysis.Applies(_service) && UpdatedSlots().Count > 0) // the analysis promotes or rolls back
        || _retries is { IsRetrying: true } || _noNodeReason is not null
        || (_status!.Canary == 0 && _plan.Active.Any(IsExcludedByUpdate));

    /// <summary>If the policy tolerates failures, slots whose new task has failed do not delay completion.</summary>
    private bool HasUnfinishedSlot(ServiceTask[] failed)
    {
        var skippedSlots = Replacements().Values.Where(task => Restarts.IsFinal(_plan.State, task)).Concat(failed)
            .Select(task => task.SlotKey).ToHashSet();
        return _plan.Active.Any(task => IsUnfinished(task) && !skippedSlots.Contains(task.SlotKey));
    }

    private UpdateStatus AwaitingPromotion(UpdateStatus status)
    {
        var message = $"{CanaryCount} of {_plan.Active.Length} tasks run the new template, the others are waiting for "
            + $"promotion: swarmnet service promote {_service.Spec.Name}{Namespaces.Flag(_service.Namespace)}, "
            + "or abort";
        return status.WithMessage(message) with { State = UpdateState.Paused };
    }

    private UpdateStatus Completed(UpdateStatus status, ServiceTask[] failed, bool isUnverified)
    {
        var done = status.State == UpdateState.Updating ? "update completed" : "rollback completed";
        if (isUnverified)
            return status.WithMessage(
                $"{done}, but was not verified: the namespace's quota allows no task", UpdateReason.Unverified);
        var isPromoted = status.Reason == UpdateReason.CanaryPromoted;
        // After an automatic rollback, the message keeps the reason for the failure.
        var wasRolledBack = _service.PreviousRevision is null && status.Reason != UpdateReason.Requested;
        if (wasRolledBack || (isPromoted && failed.Length == 0))
            return status.WithMessage($"{done}: {status.Message}", isPromoted ? status.Reason : UpdateReason.None);
        return status.WithMessage(failed.Length == 0
            ? done
            : $"{done}, but {failed.Length} of its tasks failed, the last one{ErrorSuffix(LastFailed(failed))}");
    }

    /// <summary>Whether a global service's task must leave its node only because of the new spec.</summary>
    private bool IsExcludedByUpdate(ServiceTask task) =>
        GlobalTasks.ExclusionOf(_plan.State, task, _service.Spec) is not null
        && NodeEligibility.Allows(_plan.State.Node(task.PinnedNode!.Value)!, _plan.State.SpecOf(task));

    private bool IsCreatedInUpdate(ServiceTask task) => _startedAt is { } startedAt && task.Meta.CreatedAt >= startedAt;

    /// <summary>The task ended or restarted within the monitor period, or missed the deadline to be ready.</summary>
    private bool CountsAsUpdateFailure(ServiceTask task)
    {
        if (task.Status.IsServing || task.Status.State == TaskState.Orphaned)
            return false;
        var outlastedMonitor = !task.Status.AwaitsMinReady && task.Meta.UpdatedAt - task.RunningSince >= MonitorPeriod;
        // A pod that restarts in place never reaches a terminal state, so its restart counts as the failure.
        if (task is { Status.Restarts: > 0, Suspension: null } && !outlastedMonitor)
            return true;
        if (!task.Status.State.IsTerminal())
            return HasMissedDeadline(task);
        var hasFinallyCompleted = task.Status.State == TaskState.Complete && Restarts.IsFinal(_plan.State, task);
        return TaskExits.CountsAsFailure(task) && !outlastedMonitor && !hasFinallyCompleted;
    }

    private bool HasMissedDeadline(ServiceTask task)
    {
        // A prepared task may start only after its predecessor has stopped, so it fails only if that takes too long.
        if (task is { Desired: TaskState.Ready, Status.State: TaskState.Ready })
            return _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var old)
                && _plan.IsDue(StopDueAt(old) + Deadline);
        var start = UnreadySince(task);
        return _plan.IsDue((start > _startedAt ? start : _startedAt!.Value) + Deadline);
    }

    private DateTimeOffset StopDueAt(ServiceTask stopping) => stopping.Meta.UpdatedAt
        + (_plan.State.SpecOf(stopping).Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);

    /// <summary>When the readiness deadline starts to run: after any restart delay or wait for lower slots.</summary>
    private DateTimeOffset UnreadySince(ServiceTask task)
    {
        if (task.Status.State == TaskState.Running || (_plan.IsOrdered && OrderedStart.IsFirst(task)))
            return task.Meta.UpdatedAt;
        return Restarts.EarliestStartOf(task);
    }

    private string ErrorSuffix(ServiceTask task) => task.Status switch
    {
        { Error.Length: > 0 } status => $": {status.Error}",
        { State: TaskState.Ready } when _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var former) =>
            $": task {former.Id}, which it replaces, has not stopped",
        { State: < TaskState.Running } => ": it did not start in time",
        _ => "",
    };

    /// <summary>Whether the task is out of date, or is expected to serve but does not yet.</summary>
    private bool IsUnfinished(ServiceTask task) => !IsNodeBlocked(task)
        && (!_upToDate.Includes(task) || (!task.Status.IsServing && !Restarts.IsFinal(_plan.State, task)));

    private Change SetStatus(UpdateStatus status) => Change.Update(_service with
    {
        Meta = _service.Meta.Touched(_plan.Now), UpdateStatus = FormatRules.ToStore(status, _plan.State.Format),
    });
}
