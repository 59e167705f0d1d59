using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>The facts about a service's rolling update or rollback that the parts of <see cref="UpdateProgress"/>
/// share during one reconciliation. As in Swarm, a slot is one replica's position.</summary>
/// <remarks>A task that lacks the new revision is not always outdated: an older revision may run identically.</remarks>
internal sealed class UpdateContext
{
    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly UpToDate _upToDate;
    private bool? _hasShortBatches;

    public UpdateContext(TaskPlan plan, Service service)
    {
        (_plan, _service) = (plan, service);
        _upToDate = new UpToDate(plan.State, service);
        StartedAt = Status is { IsInProgress: true } && service.UpdateChangesTemplate() ? Status.StartedAt : null;
        Policy = PolicyOf(service);
        // The rest depends on the policy.
        if (UnplaceableUpdate.Of(plan.State, service) is { StopsService: false } unplaceable)
            NoNodeReason = unplaceable.Reason;
        IsBlocked = NoNodeReason is not null || UpdateGate.IsBlocked(plan.State, service);
        Fallbacks = FallbackTasks.Of(plan, service, Parallelism);
        if (StartedAt is { } startedAt && RolloutRetries.AppliesTo(service))
            Retries = new RolloutRetries(plan, service, startedAt, MonitorPeriod);
    }

    public UpdateStatus? Status => _service.UpdateStatus; // Status.From is the revision before the update

    /// <summary>Null if no update is in progress, the template is unchanged, or the status lacks From.</summary>
    public DateTimeOffset? StartedAt { get; }

    public bool IsBlocked { get; } // no task is replaced until a job has ended, or until a node is eligible

    public string? NoNodeReason { get; } // null unless a global service's update waits for an eligible node

    public FallbackTasks? Fallbacks { get; } // null unless old tasks stay during the new ones' minReadySeconds

    public RolloutRetries? Retries { get; } // null unless failed tasks are retried, as for Kubernetes workloads

    public UpdatePolicy Policy { get; }

    public int Parallelism => Policy.Parallelism is 0 or > int.MaxValue ? int.MaxValue : (int)Policy.Parallelism;

    public TimeSpan MonitorPeriod => Policy.Monitor ?? Defaults.UpdateMonitor;

    public bool IsRetrying => Retries is { IsRetrying: true };

    public static UpdatePolicy PolicyOf(Service service)
    {
        var isRollback = service.UpdateStatus?.State is UpdateState.RollbackStarted or UpdateState.RollbackPaused;
        return (isRollback ? service.Spec.Rollback : service.Spec.Update) ?? new UpdatePolicy();
    }

    public bool HasNewRevision(ServiceTask task) => task.Revision == _service.TemplateRevision;

    /// <summary>False for an old task that runs like a new one, or that Kubernetes' OnDelete keeps.</summary>
    public bool IsOutdated(ServiceTask task) => !_upToDate.Includes(task);

    /// <summary>Also true for an old task that runs identically, but not for one that OnDelete keeps.</summary>
    public bool RunsNewTemplate(ServiceTask task) => _upToDate.RunsTemplate(task);

    public bool IsCreatedSinceStart(ServiceTask task) => StartedAt is { } start && task.Meta.CreatedAt >= start;

    /// <summary>The task, or the one that it replaces, has exited with 0 on the new version, and the old version did so
    /// within the monitor period too. The service then works in short batches, and no task outlasts that period.
    /// </summary>
    public bool HasCompletedBatch(ServiceTask task) =>
        (IsNewBatch(task) || (task.Restart is { } restart && IsNewBatch(_plan.Find(restart.Replaces))))
        && (_hasShortBatches ??= _plan.State.TasksOf(_service.Id).Values.Any(old => !HasNewRevision(old)
            && HasExitedWithZero(old) && old.Meta.UpdatedAt - old.RunningSince < MonitorPeriod));

    /// <summary>The task is pinned to a node that accepts no task of the new template.</summary>
    public bool IsNodeBlocked(ServiceTask task) => NodeEviction.IsNodeBlocked(_plan.State, task)
        || (task.PinnedNode is { } nodeId
            && NodeEligibility.RejectionOf(_plan.State.Node(nodeId)!, _service.Spec) is not null);

    /// <summary>Whether the task writes to a mount that its replacement must not write at the same time.</summary>
    public bool IsSingleWriter(ServiceTask task) => WriterClaims.MustWriteAlone(_plan.State, task, Policy.Order);

    /// <summary>One task for each slot that has the new template, including canaries from before a pause.</summary>
    public List<ServiceTask> UpdatedSlots() =>
        StartedAt is null ? [] : [.. _plan.Active.Where(HasNewRevision).DistinctBy(task => task.SlotKey)];

    public Change SetStatus(UpdateStatus status) => Revisions.SetStatus(_service, status, _plan.Now);

    private static bool HasExitedWithZero(ServiceTask task) =>
        task.Status.State == TaskState.Complete && TaskExits.CountsAsFailure(task);

    private bool IsNewBatch(ServiceTask? task) => task is not null && HasNewRevision(task) && HasExitedWithZero(task);
}
