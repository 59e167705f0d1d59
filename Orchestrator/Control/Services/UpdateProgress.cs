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

/// <summary>Derives the progress of a service's rolling update or rollback from its tasks. The sections decide, in this
/// order: which tasks to replace, how fast, with which revision, canaries, failure, and completion.</summary>
/// <remarks>No counters are stored. Failures are kept in the tasks' restart records, so that a new leader reaches the
/// same result. As in Swarm, a slot is one replica's position, and the state Ready means prepared, but not started.
/// A task with <c>Run</c> above 0 belongs to a job. <c>Restarts.IsFinal</c> means that a task has ended for good.
/// <c>_plan.IsDue</c> tests whether a time has come, and otherwise requeues the service for that time.</remarks>
internal sealed class UpdateProgress
{
    private const string UpdateTogether = "If the services must be updated together, set their update parallelism to 0";

    /// <summary>How long the first new task must run before more slots are updated, so that a version that crashes on
    /// start replaces only a few tasks. With <see cref="FallbackTasks"/>, minReadySeconds applies instead.</summary>
    private static readonly TimeSpan MinRunTime = TimeSpan.FromSeconds(1);

    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly UpdateStatus? _status; // From: the revision before the update; Slots: how many it must update
    private readonly UpToDate _upToDate;
    private readonly FallbackTasks? _fallbacks; // null unless old tasks stay during the new ones' minReadySeconds
    private readonly Lazy<Dictionary<TaskSlot, ServiceTask>> _stoppingBySlot;
    private readonly Dictionary<TaskId, bool> _violatesConstraintsCache = [];
    private bool? _hasMetMinRunTime;
    private bool? _needsBaselineTasks;

    /// <summary>Null if no update is in progress, the template is unchanged, or version 0.1 began the update.</summary>
    private readonly DateTimeOffset? _startedAt;

    // Waiting: the update replaces no task until a job has ended, or until a node is eligible.
    private readonly bool _awaitsJobOrNode;
    private readonly string? _noNodeReason; // null unless no node meets a global service's new constraints

    // Retries: some services, such as Kubernetes workloads, retry a failed task. Meanwhile no further slot is updated.
    private readonly RolloutRetries? _retries; // null for other services
    private readonly HashSet<TaskSlot>? _slotsAllowedInRetry; // null unless a retry is in progress

    // Canary analysis: the canaries that existed before this reconciliation, and whether they are all there.
    private readonly ILookup<TaskSlot, ServiceTask>? _analyzedCanaries; // null without an analysis
    private readonly bool _hasAllCanaries;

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
        _awaitsJobOrNode = _noNodeReason is not null || UpdateGate.IsBlocked(plan.State, service);
        _fallbacks = FallbackTasks.Of(plan, service, Parallelism);
        if (_startedAt is { } startedAt && RolloutRetries.AppliesTo(service))
            _retries = new RolloutRetries(plan, service, startedAt, MonitorPeriod);
        if (IsRetrying)
            _slotsAllowedInRetry = [.. UpdatedSlots().Select(task => task.SlotKey)];
        if (!CanaryAnalysis.Applies(service))
            return;
        _analyzedCanaries = plan.Active.Where(HasNewRevision).ToLookup(task => task.SlotKey);
        _hasAllCanaries = CanariesLeft <= 0;
    }

    public UpdatePolicy Policy { get; }

    public int Parallelism => Policy.Parallelism is 0 or > int.MaxValue ? int.MaxValue : (int)Policy.Parallelism;

    private TimeSpan MonitorPeriod => Policy.Monitor ?? Defaults.UpdateMonitor;

    private TimeSpan Deadline => ServiceOptions.UpdateDeadline.Of(_service.Spec);

    private bool IsRetrying => _retries is { IsRetrying: true };

    private bool HasNewRevision(ServiceTask task) => task.Revision == _service.TemplateRevision;

    /// <summary>An old task needs no update if it would run identically, or Kubernetes' OnDelete keeps it.</summary>
    private bool NeedsUpdate(ServiceTask task) => !_upToDate.Includes(task);

    private bool IsCreatedSinceStart(ServiceTask task) => _startedAt is { } start && task.Meta.CreatedAt >= start;

    // Which tasks to replace

    public bool MustBeReplaced(ServiceTask task) => CauseOf(task) is not null;

    /// <summary>Why the task must be replaced now: the update, or a move to another node. Otherwise null.</summary>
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

    /// <summary>Whether the task needs the update, and nothing keeps the update from replacing it now.</summary>
    public bool IsOutdated(ServiceTask task)
    {
        var isHalted = _status is { IsPaused: true } || _awaitsJobOrNode;
        if (task.Run != 0 || isHalted || !NeedsUpdate(task))
            return false;
        var awaitsRetry = _slotsAllowedInRetry is not null && !_slotsAllowedInRetry.Contains(task.SlotKey);
        return !IsNodeBlocked(task) && !AwaitsAnalysis(task) && !awaitsRetry;
    }

    /// <summary>The task is pinned to a node that accepts no task of the new template.</summary>
    private bool IsNodeBlocked(ServiceTask task) => NodeEviction.IsNodeBlocked(_plan.State, task)
        || (task.PinnedNode is { } nodeId
            && NodeEligibility.RejectionOf(_plan.State.Node(nodeId)!, _service.Spec) is not null);

    private bool ViolatesConstraints(ServiceTask task)
    {
        if (task is not { Run: 0, PinnedNode: null, Status.State: TaskState.Running }
            || _plan.State.SpecOf(task).Template.Placement is not { Constraints.IsEmpty: false })
            return false;
        if (!_violatesConstraintsCache.TryGetValue(task.Id, out var violates))
            _violatesConstraintsCache[task.Id] = violates = TasksToEvict.UnmetConstraint(_plan.State, task) is not null
                && !TasksToEvict.IsKeptByBudget(_plan.State, task); // by a disruption budget, if no other node fits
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
        if (!HasNewRevision(task) || FailureAt(task) is not null
            || Restarts.IsFinal(_plan.State, task) || AwaitsOrderedStart(task))
            return false; // waiting for this slot would not advance the update
        var isStarting = !task.Status.IsServing || _retries?.MustStabilize(task) == true;
        return isStarting || _fallbacks?.AllowsNextSlot(task.SlotKey) == false || IsInUpdateDelay(task);
    }

    private bool IsInUpdateDelay(ServiceTask task)
    {
        var needsMinRunTime = Policy.Delay < MinRunTime && _fallbacks is null && !HasMetMinRunTime;
        var delay = needsMinRunTime ? MinRunTime : Policy.Delay;
        return IsCreatedSinceStart(task) && task.RunningSince + delay is { } delayEnd && !_plan.IsDue(delayEnd);
    }

    /// <summary>Also true if the minimum does not apply: outside an update, or with a shorter monitor period.</summary>
    private bool HasMetMinRunTime => _hasMetMinRunTime ??= _status is not { State: UpdateState.Updating }
        || MonitorPeriod < MinRunTime || _plan.Active.Any(task => IsCreatedSinceStart(task) && HasNewRevision(task)
            && task.Status.IsServing && task.RunningSince + MinRunTime <= _plan.Now);

    /// <summary>Whether the task waits for lower slots, as in a StatefulSet. The update must not wait for it.</summary>
    public bool AwaitsOrderedStart(ServiceTask task) => _plan.IsOrdered && OrderedStart.AwaitsTurn(task);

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

    /// <summary>A removed ingress route still needs a running task until another service has taken it over.</summary>
    private UpdateOrder DefaultUpdateOrder => DefaultOrder.Of(
        _service.FormerRoutes is null ? _service.Spec : RouteCutovers.EffectiveSpec(_plan.State, _service));

    /// <summary>Whether the task writes to a mount that its replacement must not write at the same time.</summary>
    public bool IsSingleWriter(ServiceTask task) =>
        WritableMounts.NeedSingleWriter(_plan.State.SpecOf(task).Template, Policy.Order);

    /// <summary>Whether the old task must keep serving, because its replacement has not proved stable yet.</summary>
    public bool AwaitsStability(ServiceTask old, ServiceTask replacement) =>
        (_fallbacks is not null || _retries?.MustStabilize(replacement) == true) && IsOutdated(old) && !StopsFirst(old);

    /// <summary>Whether to restart the old task if it ends, because retrying the new one can take minutes.</summary>
    public bool RestartsDuringRetry(ServiceTask old, ServiceTask replacement) =>
        IsRetrying && AwaitsStability(old, replacement);

    // Which revision a created task gets

    /// <summary>The template revision for a task that is restarted or moved, or for a new slot if null.</summary>
    public ulong RevisionFor(ServiceTask? replaced)
    {
        if (replaced is null)
            return RevisionOfNewSlot();
        // Jobs and Kubernetes' OnDelete strategy come first, because they have no rolling update.
        if (replaced.Run > 0)
            return _service.Job?.Runs.FirstOrDefault(run => run.Number == replaced.Run)?.Revision ?? replaced.Revision;
        if (WorkloadUpdates.IsOnDelete(_service.Spec) && !NeedsUpdate(replaced) && !IsBrokenNewTask(replaced))
            return IsRestartOfPod(replaced) ? replaced.Revision : _service.TemplateRevision;
        // A slot keeps its revision while the update waits, is paused or tests canaries. The exception is a failed slot
        // of a paused update, which returns to the previous revision.
        return _status switch
        {
            { From: not null } when _awaitsJobOrNode || IsRetrying => replaced.Revision,
            { State: UpdateState.Paused, From: { } previous } when IsBrokenNewTask(replaced) => previous,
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
        var usesPrevious = _awaitsJobOrNode || IsRetrying || isPausedOrCanary;
        return usesPrevious && _status?.From is { } previous ? previous : _service.TemplateRevision;
    }

    /// <summary>A crash or backup counts as a Kubernetes pod restart; eviction or node loss as a deletion.</summary>
    private static bool IsRestartOfPod(ServiceTask task) => VolumeLocks.EvictedByLock(task)
        || task is { Eviction: null, Status.State: TaskState.Failed or TaskState.Complete };

    private bool IsBrokenNewTask(ServiceTask task) =>
        HasNewRevision(task) && (TaskExits.HasFailed(task) || IsAbandonedTask(task));

    /// <summary>Whether the update failed before this task ran. Its slot then returns to the old template.</summary>
    public bool IsAbandonedTask(ServiceTask task) =>
        _status is { State: UpdateState.Paused, HasFailed: true, From: not null } && HasNewRevision(task)
        && task.Meta.CreatedAt >= _status.StartedAt && task.Status.State < TaskState.Running
        && !_plan.Active.Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey);

    // Canaries: the first few slots are updated, until the user or an analysis of the error rates promotes the update.
    // Until then, these old tasks keep running:
    // 1. Those in the slots that get no canary.
    // 2. Baselines, if needed. A baseline shares its slot with a canary, and serves the remaining requests.

    /// <summary>Case 2: every slot gets a canary, but a traffic split or an analysis still needs old tasks.</summary>
    private bool NeedsBaselineTasks => _needsBaselineTasks ??= CanarySplit.IsCanaryStage(_service)
        && CanarySplit.IsRequested(_service.Spec) && !ExclusiveServices.IsOnePerSlot(_service.Spec)
        && Math.Min(_status!.Slots, SlotCount) <= _status.Canary;

    /// <summary>The task differs from the new template, and may run at the same time as its slot's canary.</summary>
    private bool CanBeBaseline(ServiceTask task) => NeedsBaselineTasks && !_upToDate.RunsTemplate(task)
        && !IsSingleWriter(task) && !ExclusiveServices.IsOnePerSlot(_plan.State.SpecOf(task));

    /// <summary>A baseline stays until the promotion, even after a scale-up, unless it must leave its node.</summary>
    public bool StaysBesideCanary(ServiceTask task) =>
        task.Eviction is null && CanBeBaseline(task) && !ViolatesConstraints(task);

    /// <summary>The in-memory key that matches a task with its replacement: normally its slot. While the update leaves
    /// a baseline alone, as in a pause, its canary gets a negative slot number, so that both tasks are kept.</summary>
    public TaskSlot SlotOf(ServiceTask task)
    {
        // After the update has failed, a canary counts only while it runs and is not being evicted.
        var isCanary = NeedsBaselineTasks && HasNewRevision(task)
            && (!_status!.HasFailed || task is { Status.State: TaskState.Running, Eviction: null });
        var needsOwnKey = isCanary
            && _plan.Active.Any(other => other.SlotKey == task.SlotKey && CanBeBaseline(other) && !IsOutdated(other));
        return needsOwnKey ? task.SlotKey with { Number = ~task.Slot } : task.SlotKey; // ~ makes even 0 negative
    }

    /// <summary>Whether the task keeps its old template until the canary analysis ends, which can take hours. Meanwhile
    /// the task is restarted and rescheduled as during a paused update.</summary>
    private bool AwaitsAnalysis(ServiceTask task)
    {
        if (_analyzedCanaries is null)
            return false;
        if (!_analyzedCanaries.Contains(task.SlotKey))
            return _hasAllCanaries; // case 1, unless this slot may still get a canary
        // Case 2, unless the canary is unschedulable: it may need the old task's resources.
        return CanBeBaseline(task) && !_analyzedCanaries[task.SlotKey].All(UpdateDeadlocks.IsUnschedulable);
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

    private int CanaryCount => NeedsBaselineTasks ? Math.Min(SlotCount, _status!.Canary) : _status!.Canary;

    private int SlotCount => _plan.Active.DistinctBy(task => task.SlotKey).Count();

    /// <summary>One task for each slot that has the new template, including canaries from before a pause.</summary>
    private List<ServiceTask> UpdatedSlots() =>
        _startedAt is null ? [] : [.. _plan.Active.Where(HasNewRevision).DistinctBy(task => task.SlotKey)];

    // Failure: a slot fails if a new task ends early or times out, and the update fails if too many slots do.

    /// <summary>When the task's slot failed, through this task or an earlier new one; null if it has not.</summary>
    public DateTimeOffset? FailureAt(ServiceTask task)
    {
        if (_startedAt is null || !HasNewRevision(task))
            return null;
        if (_retries?.FirstFailure(task) is { } first)
            return _retries.IsExhausted(task, first) ? first : null; // counts only once the retries are used up
        // Resuming a failed update resets its start time. A task from the earlier attempt counts unless it has ended.
        if ((IsCreatedSinceStart(task) || !task.Status.State.IsTerminal()) && EndedEarlyOrTimedOut(task))
            return task.Meta.UpdatedAt;
        return task.Restart?.UpdateFailedAt is { } before && before >= _startedAt ? before : null;
    }

    /// <summary>The failure time that the task's replacement inherits. Also set while retries are left.</summary>
    public DateTimeOffset? FailureToRecord(ServiceTask task) => _retries?.FirstFailure(task) ?? FailureAt(task);

    /// <summary>The task ended or restarted within the monitor period, or missed the deadline to be ready.</summary>
    private bool EndedEarlyOrTimedOut(ServiceTask task)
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
        // A task in the state Ready starts only after its predecessor stops, so it fails only if that takes too long.
        if (task is { Desired: TaskState.Ready, Status.State: TaskState.Ready })
            return _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var old)
                && _plan.IsDue(StopDueAt(old) + Deadline);
        // The readiness deadline starts to run after any restart delay or wait for lower slots.
        var usesUpdatedAt = task.Status.State == TaskState.Running || (_plan.IsOrdered && OrderedStart.IsFirst(task));
        var start = usesUpdatedAt ? task.Meta.UpdatedAt : Restarts.EarliestStartOf(task);
        return _plan.IsDue((start > _startedAt ? start : _startedAt!.Value) + Deadline);
    }

    private DateTimeOffset StopDueAt(ServiceTask stopping) => stopping.Meta.UpdatedAt
        + (_plan.State.SpecOf(stopping).Template.Container.StopGracePeriod ?? Defaults.StopGracePeriod);

    /// <summary>The changes that pause or roll back the update if it has failed; otherwise empty.</summary>
    public ImmutableArray<Change> FailureChanges()
    {
        if (_startedAt is null || Policy.FailureAction == FailureAction.Continue)
            return [];
        // Placement is checked first, because a placement problem also fails tasks.
        if ((PlacementFailure() ?? TaskFailure() ?? PeerFailure()) is not { } reason)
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

    private string? PlacementFailure()
    {
        if (_noNodeReason is not null && _plan.IsDue(_startedAt!.Value + Deadline))
            return $"because {_noNodeReason}";
        var hasLostReplica = _status!.State == UpdateState.Updating && _plan.Active.Any(HasLostReplica);
        return hasLostReplica && !_plan.State.Nodes.Values.Any(node => NodeEligibility.Allows(node, _service.Spec))
            ? "because a task has ended, and no node meets the new constraints"
            : null;
    }

    /// <summary>Whether the new task is unschedulable, and the old task that it replaces has ended. The replica then
    /// stays down unless the update is marked as failed, which restores the old template.</summary>
    private bool HasLostReplica(ServiceTask task) => UpdateDeadlocks.IsUnschedulable(task)
        && !NeedsUpdate(task) && task.Restart is { } restart
        && _plan.Find(restart.Replaces) is { RunningSince: not null } old && old.Status.State.IsTerminal()
        && NeedsUpdate(old);

    private string? TaskFailure()
    {
        var failed = OneTaskPerFailedSlot();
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
        if (brokenPeer is null || !_plan.Active.Any(task => task.Status.IsServing && NeedsUpdate(task)))
            return null;
        return $"due to failure of the update of {brokenPeer.Spec.Name}, which has the same image. {UpdateTogether}";
    }

    private ServiceTask[] OneTaskPerFailedSlot() =>
        [.. _plan.Active.Where(task => FailureAt(task) is not null).DistinctBy(task => task.SlotKey)];

    /// <summary>The task that failed last, whose error is reported. It may have been replaced already.</summary>
    private ServiceTask LastFailed(ServiceTask[] failed)
    {
        var task = failed.MaxBy(FailureAt)!;
        if (EndedEarlyOrTimedOut(task) || task.Status.Restarts > 0 || task.Restart?.UpdateFailedAt is null)
            return task;
        return _plan.Find(task.Restart.Replaces) ?? task;
    }

    private string ErrorSuffix(ServiceTask task) => task.Status switch
    {
        { Error.Length: > 0 } status => $": {status.Error}",
        { State: TaskState.Ready } when _stoppingBySlot.Value.TryGetValue(task.SlotKey, out var former) =>
            $": task {former.Id}, which it replaces, has not stopped",
        { State: < TaskState.Running } => ": it did not start in time",
        _ => "",
    };

    // Completion

    /// <summary>The change that completes the update, or pauses it for promotion; null if neither is due.</summary>
    public Change? CompletionChange()
    {
        if (_status is not { IsInProgress: true } || IsCompletionBlocked())
            return null;
        var isUnverified = _plan.State.AwaitsVerification(_service); // scaled to zero: the template has not run
        if (isUnverified && QuotaHeadroom.MaxReplicas(_plan.State, _service) > 0)
            return null; // the autoscaler starts a task
        var failed = OneTaskPerFailedSlot();
        if (HasUnfinishedSlot(failed))
            return AreCanariesReady() ? SetStatus(AwaitingPromotion(_status)) : null;
        var monitorEnd = _plan.Active.Where(IsCreatedSinceStart).Max(task => task.RunningSince) + MonitorPeriod;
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
        || IsRetrying || _noNodeReason is not null || (_status!.Canary == 0 && _plan.Active.Any(IsExcludedByUpdate));

    /// <summary>Whether a global service's task must leave its node only because of the new spec.</summary>
    private bool IsExcludedByUpdate(ServiceTask task) =>
        GlobalTasks.ExclusionOf(_plan.State, task, _service.Spec) is not null
        && NodeEligibility.Allows(_plan.State.Node(task.PinnedNode!.Value)!, _plan.State.SpecOf(task));

    /// <summary>If the policy tolerates failures, slots whose new task has failed do not delay completion.</summary>
    private bool HasUnfinishedSlot(ServiceTask[] failed)
    {
        var skippedSlots = Replacements().Values.Where(task => Restarts.IsFinal(_plan.State, task)).Concat(failed)
            .Select(task => task.SlotKey).ToHashSet();
        return _plan.Active.Any(task => IsUnfinished(task) && !skippedSlots.Contains(task.SlotKey));
    }

    private bool IsUnfinished(ServiceTask task) => !IsNodeBlocked(task)
        && (NeedsUpdate(task) || (!task.Status.IsServing && !Restarts.IsFinal(_plan.State, task)));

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
        // A rollback clears PreviousRevision. If no user requested it, the message keeps the reason for the failure.
        var isAutomaticRollback = _service.PreviousRevision is null && status.Reason != UpdateReason.Requested;
        if (isAutomaticRollback || (isPromoted && failed.Length == 0))
            return status.WithMessage($"{done}: {status.Message}", isPromoted ? status.Reason : UpdateReason.None);
        return status.WithMessage(failed.Length == 0
            ? done
            : $"{done}, but {failed.Length} of its tasks failed, the last one{ErrorSuffix(LastFailed(failed))}");
    }

    private Change SetStatus(UpdateStatus status) => Change.Update(_service with
    {
        Meta = _service.Meta.Touched(_plan.Now), UpdateStatus = FormatRules.ToStore(status, _plan.State.Format),
    });
}
