using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>The canary stage of an update: only the first few slots (replicas) are updated, until the user or an
/// analysis of the error rates promotes the update. The old tasks in the other slots serve the remaining requests.
/// If every slot gets a canary, the old task keeps running beside it, and is called its baseline.</summary>
internal sealed class UpdateCanaries
{
    private readonly TaskPlan _plan;
    private readonly Service _service;
    private readonly UpdateContext _update;
    private readonly ILookup<TaskSlot, ServiceTask>? _analyzedCanaries; // null without an analysis
    private readonly bool _hasAllCanaries;
    private bool? _needsBaselineTasks;

    public UpdateCanaries(TaskPlan plan, Service service, UpdateContext update)
    {
        (_plan, _service, _update) = (plan, service, update);
        if (!CanaryAnalysis.Applies(service))
            return;
        _analyzedCanaries = plan.Active.Where(_update.HasNewRevision).ToLookup(task => task.SlotKey);
        _hasAllCanaries = Remaining <= 0;
    }

    /// <summary>A traffic split or an analysis needs old tasks, but every old slot gets a canary.</summary>
    public bool NeedsBaselineTasks => _needsBaselineTasks ??= CanarySplit.IsCanaryStage(_service)
        && CanarySplit.IsRequested(_service.Spec) && !ExclusiveServices.IsOnePerSlot(_service.Spec)
        && SlotsToUpdate <= CanaryLimit;

    /// <summary>The slots that were outdated when the update began, or fewer after a scale-down.</summary>
    private int SlotsToUpdate => Math.Min(_update.Status!.Slots, SlotCount);

    /// <summary>The task differs from the new template, and may run at the same time as its slot's canary.</summary>
    public bool CanBeBaseline(ServiceTask task) => NeedsBaselineTasks && !_update.RunsNewTemplate(task)
        && !_update.IsSingleWriter(task) && !ExclusiveServices.IsOnePerSlot(_plan.State.SpecOf(task));

    /// <summary>Whether the task keeps its old template until the canary analysis ends, which can take hours. Meanwhile
    /// the task is restarted and rescheduled as during a paused update.</summary>
    public bool AwaitsAnalysis(ServiceTask task)
    {
        if (_analyzedCanaries is null)
            return false;
        if (!_analyzedCanaries.Contains(task.SlotKey))
            return _hasAllCanaries; // until all canaries exist, this slot may still get one
        // A baseline stays, unless its canary is unschedulable and so may need the baseline's resources.
        var isCanaryUnschedulable = _analyzedCanaries[task.SlotKey].All(UpdateDeadlocks.IsUnschedulable);
        return CanBeBaseline(task) && !isCanaryUnschedulable;
    }

    /// <summary>How many more slots may be updated before the canaries are promoted.</summary>
    public long Remaining => HasCanaryLimit ? CanaryLimit - _update.UpdatedSlots().Count : long.MaxValue;

    private bool HasCanaryLimit => _update.Status is { IsInProgress: true, Canary: > 0 };

    private int CanaryLimit => _update.Status!.Canary;

    /// <summary>All canaries have served for the monitor period, so the update can pause for promotion.</summary>
    public bool AreReady()
    {
        if (!HasCanaryLimit)
            return false;
        var canaries = _update.UpdatedSlots();
        return canaries.Count >= TargetCount && canaries.All(
            task => task.Status.IsServing && task.RunningSince + _update.MonitorPeriod is { } end && _plan.IsDue(end));
    }

    /// <summary>The number of canaries once all of them exist.</summary>
    public int TargetCount => NeedsBaselineTasks ? Math.Min(SlotCount, CanaryLimit) : CanaryLimit;

    private int SlotCount => _plan.Active.DistinctBy(task => task.SlotKey).Count();
}
