using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Traffic;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the revision for a task that a restart, a move or scaling creates. That is normally the current
/// one, <c>TemplateRevision</c>. But while an update is not advancing, such tasks must not spread its template.
/// A new slot (replica) then gets the revision from before the update, <c>From</c>, and the successor of a task keeps
/// that task's revision.</summary>
internal sealed class RevisionChoice(TaskPlan plan, Service service, UpdateContext update)
{
    private enum Stage { AdvancingOrDone, Waiting, UpdatePaused, RollbackPaused }

    private Stage CurrentStage => update.Status switch
    {
        { From: not null } when update.IsBlocked || update.IsRetrying => Stage.Waiting, // for a job, a node or a retry
        { State: UpdateState.Updating, Canary: > 0 } => Stage.Waiting, // for the canaries to be promoted
        { State: UpdateState.Paused } => Stage.UpdatePaused,
        { State: UpdateState.RollbackPaused } => Stage.RollbackPaused,
        _ => Stage.AdvancingOrDone,
    };

    /// <summary>A migration never falls back to its earlier version, which may undo the new schema.</summary>
    private bool MayFallBack => !OneShots.IsMigration(plan.State, service)
        && !FinishedServices.HasCompleted(plan.State, service, update.Status?.From ?? 0);

    /// <summary>In a paused rollback, a new slot gets the current revision: <c>From</c> is the rejected one.</summary>
    public ulong OfNewSlot() => CurrentStage is Stage.Waiting or Stage.UpdatePaused
        ? update.Status!.From ?? service.TemplateRevision
        : service.TemplateRevision;

    public ulong OfSuccessor(ServiceTask replaced)
    {
        if (replaced.IsOfJob()) // a job has no rolling update: all tasks of a run have the run's revision
            return service.Job?.Runs.FirstOrDefault(run => run.Number == replaced.Run)?.Revision ?? replaced.Revision;
        if (IsUpdatedOnlyOnDelete(replaced))
            return IsRestartOfPod(replaced) ? replaced.Revision : service.TemplateRevision;
        if (CurrentStage == Stage.AdvancingOrDone)
            return service.TemplateRevision;
        // In a paused update, a slot whose new task is broken returns to the revision from before the update.
        if (CurrentStage == Stage.UpdatePaused && IsBrokenNewTask(replaced) && MayFallBack)
            return update.Status!.From ?? replaced.Revision;
        return replaced.Revision;
    }

    /// <summary>Whether the update failed before this new task ran, and the task is alone in its slot. The slot then
    /// returns to the previous revision.</summary>
    public bool IsAbandoned(ServiceTask task)
    {
        if (update.Status is not { State: UpdateState.Paused, HasFailed: true, From: not null } failed)
            return false;
        var isFromUpdate = update.HasNewRevision(task) && task.Meta.CreatedAt >= failed.StartedAt;
        return isFromUpdate && task.Status.State < TaskState.Running && MayFallBack
            && !plan.Active.Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey);
    }

    /// <summary>Whether this task should win over a new one in its slot. It has the revision from before the update,
    /// and the new template must still prove itself in a min-ready period or a canary traffic split.</summary>
    public bool IsKnownGood(ServiceTask task)
    {
        if (update.Status is not { State: UpdateState.Updating or UpdateState.Paused } status)
            return false;
        var splitsTraffic = CanarySplit.IsCanaryStage(service) && CanarySplit.IsRequested(service.Spec);
        return task.Revision == status.From && (MinReadyPeriods.AppliesTo(service.Spec) || splitsTraffic);
    }

    /// <summary>With Kubernetes' strategy OnDelete, a pod gets the new template only when it is deleted. The rules of a
    /// rolling update still apply to a broken new pod, and to an outdated one. With this strategy, a pod counts as
    /// outdated only after a forced update.</summary>
    private bool IsUpdatedOnlyOnDelete(ServiceTask task) =>
        WorkloadUpdates.IsOnDelete(service.Spec) && !update.IsOutdated(task) && !IsBrokenNewTask(task);

    private bool IsBrokenNewTask(ServiceTask task) =>
        update.HasNewRevision(task) && (TaskExits.HasFailed(task) || IsAbandoned(task));

    /// <summary>An exit, or a stop that locks a volume for a backup or move, is like a container restart in Kubernetes.
    /// Any other eviction, or the loss of the node, is like the deletion of the pod.</summary>
    private static bool IsRestartOfPod(ServiceTask task) => VolumeLocks.EvictedByLock(task)
        || task is { Eviction: null, Status.State: TaskState.Failed or TaskState.Complete };
}
