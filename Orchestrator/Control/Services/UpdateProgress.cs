using Orchestrator.Control.Nodes;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.Services;

/// <summary>Tells the reconciler which tasks a rolling update, a rollback or a move to another node must replace now.
/// Everything is derived from the tasks: no counters are stored.</summary>
/// <remarks>As in Swarm, a slot is one replica's position. A task with <c>Run</c> above 0 belongs to a job. A canary is
/// a new task that is tested before the other slots are updated, and its baseline is an old task beside it.</remarks>
internal sealed class UpdateProgress
{
    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly HashSet<TaskSlot>? _slotsAllowedInRetry; // null unless a failed task is being retried
    private readonly Dictionary<(NodeId Node, ulong Revision), bool?> _hasUnmetConstraint = [];
    private readonly Dictionary<TaskId, bool?> _isKept = [];

    public UpdateProgress(TaskPlan plan, Service service)
    {
        (_plan, _service) = (plan, service);
        Update = new UpdateContext(plan, service);
        if (Update.IsRetrying) // no further slot is updated meanwhile
            _slotsAllowedInRetry = [.. Update.UpdatedSlots().Select(task => task.SlotKey)];
        Canaries = new UpdateCanaries(plan, service, Update);
        Failures = new SlotFailures(plan, service, Update);
        Pace = new UpdatePace(plan, service, Update, Failures);
        Revision = new RevisionChoice(plan, service, Update);
        Order = new HandoverOrder(plan, service, this);
    }

    public UpdateContext Update { get; } // the update's status and settings

    public UpdateCanaries Canaries { get; } // how many more canaries are allowed, and which tasks are baselines

    public SlotFailures Failures { get; } // the slots in which the update has failed

    public UpdatePace Pace { get; } // the new tasks that the update must still wait for

    public RevisionChoice Revision { get; } // the revision for a restarted, moved or added task

    public HandoverOrder Order { get; } // whether an old task stops before or after its replacement starts

    /// <summary>Whether a task examined so far violates its constraints, and stays for lack of another node.</summary>
    public bool AwaitsNode => _isKept.ContainsValue(true);

    public bool MustBeReplaced(ServiceTask task) => CauseOf(task) is not null;

    /// <summary>Why the task must be replaced now: the update, or a move to another node. Otherwise null.</summary>
    /// <remarks>If a migration postpones the move, this also requeues the service, to check again later.</remarks>
    public StopCause? CauseOf(ServiceTask task)
    {
        if (IsDueForUpdate(task))
            return StopCause.Update;
        var cause = MoveCauseOf(task);
        if (cause is null || !OneShots.MigrationsUsing(_plan.State, _service).Any())
            return cause;
        // Like a job, a migration finishes where it is, and keeps its database. Only a stated deadline stops them.
        _plan.RequeueAt(_plan.Now + OneShots.PollInterval);
        return null;
    }

    private StopCause? MoveCauseOf(ServiceTask task)
    {
        if (task is { Run: 0, Eviction.IsDrain: true })
            return NodeEviction.AwaitsClients(_plan, task) || DrainedJobs.Keep(_plan, task) ? null : StopCause.Drain;
        if (ViolatesConstraints(task))
            return StopCause.Constraints;
        return task is { Run: 0, Eviction.IsGraceful: true } ? StopCause.Rebalancing : null;
    }

    /// <summary>Whether the task is outdated, and nothing keeps the update from replacing it now.</summary>
    public bool IsDueForUpdate(ServiceTask task)
    {
        var isHalted = Update.Status is { IsPaused: true } || Update.IsBlocked; // blocked: it awaits a job or a node
        if (task.IsOfJob() || isHalted || !Update.IsOutdated(task))
            return false;
        if (Update.IsNodeBlocked(task)) // a global service's task, whose node would accept no replacement
            return false;
        var awaitsRetryOfOtherSlot = _slotsAllowedInRetry is not null && !_slotsAllowedInRetry.Contains(task.SlotKey);
        return !Canaries.AwaitsAnalysis(task) && !awaitsRetryOfOtherSlot;
    }

    private bool ViolatesConstraints(ServiceTask task)
    {
        if (task is not { Run: 0, PinnedNode: null, Status.State: TaskState.Running, NodeId: { } node })
            return false;
        var isUnmet = _hasUnmetConstraint.Entry((node, task.Revision)) ??=
            TasksToEvict.UnmetConstraint(_plan.State, task) is not null;
        return isUnmet && !(_isKept.Entry(task.Id) ??= TasksToEvict.IsKept(_plan.State, task));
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

    /// <summary>A baseline stays until the promotion, even after a scale-up, unless it must leave its node.</summary>
    public bool StaysBesideCanary(ServiceTask task) =>
        task.Eviction is null && Canaries.CanBeBaseline(task) && !ViolatesConstraints(task);

    /// <summary>The in-memory key that pairs a task with its replacement: normally its slot. The reconciler keeps only
    /// one task per key, so a canary that runs beside its baseline gets a negative number, which no slot has.</summary>
    public TaskSlot SlotOf(ServiceTask task) =>
        IsCanaryBesideBaseline(task) ? task.SlotKey with { Number = -1 - task.Slot } : task.SlotKey;

    /// <summary>Whether the task is a canary whose slot also has a baseline that must stay, as in a pause.</summary>
    private bool IsCanaryBesideBaseline(ServiceTask task)
    {
        if (!Canaries.NeedsBaselineTasks || !Update.HasNewRevision(task))
            return false;
        // After the update has failed, a canary is kept only while it runs and is not being evicted.
        if (Update.Status!.HasFailed && task is not { Status.State: TaskState.Running, Eviction: null })
            return false;
        return _plan.Active.Any(
            other => other.SlotKey == task.SlotKey && Canaries.CanBeBaseline(other) && !IsDueForUpdate(other));
    }
}
