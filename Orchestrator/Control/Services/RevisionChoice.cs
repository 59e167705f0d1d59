using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Traffic;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Chooses the revision for a task that is created by a restart, a move or scaling. That is normally the
/// template revision. While an update is not advancing, such a task must not spread the new template either.</summary>
/// <remarks>A slot is one replica's position. <c>From</c> is the revision before the update.</remarks>
internal sealed class RevisionChoice(TaskPlan plan, Service service, UpdateContext update)
{
    /// <summary>The revision from before the update, if the update is blocked or retries a failed task.</summary>
    private ulong? PreviousIfWaiting => update.IsBlocked || update.IsRetrying ? update.Status?.From : null;

    private bool TestsCanaries => update.Status is { State: UpdateState.Updating, Canary: > 0 };

    /// <summary>A migration never falls back to its earlier version, which may undo the new schema.</summary>
    private bool MayFallBack => !OneShots.IsMigration(plan.State, service);

    public ulong OfNewSlot()
    {
        var isPausedOrCanary = update.Status is { State: UpdateState.Paused } || TestsCanaries;
        return (isPausedOrCanary ? update.Status!.From : PreviousIfWaiting) ?? service.TemplateRevision;
    }

    public ulong OfSuccessor(ServiceTask replaced)
    {
        // Jobs and Kubernetes' OnDelete strategy have no rolling update.
        if (replaced.Run > 0)
            return service.Job?.Runs.FirstOrDefault(run => run.Number == replaced.Run)?.Revision ?? replaced.Revision;
        if (WorkloadUpdates.IsOnDelete(service.Spec) && !update.IsOutdated(replaced) && !IsBrokenNewTask(replaced))
            return IsRestartOfPod(replaced) ? replaced.Revision : service.TemplateRevision;

        if (PreviousIfWaiting is not null)
            return replaced.Revision;
        // In a paused update, a failed slot returns to the previous revision. The other slots keep theirs.
        if (update.Status is { State: UpdateState.Paused, From: { } previous }
            && IsBrokenNewTask(replaced) && MayFallBack)
            return previous;
        return update.Status is { IsPaused: true } || TestsCanaries ? replaced.Revision : service.TemplateRevision;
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

    private bool IsBrokenNewTask(ServiceTask task) =>
        update.HasNewRevision(task) && (TaskExits.HasFailed(task) || IsAbandoned(task));

    /// <summary>An exit, or a stop that locks a volume for a backup or move, is like a container restart in Kubernetes.
    /// Any other eviction, or the loss of the node, is like the deletion of the pod.</summary>
    private static bool IsRestartOfPod(ServiceTask task) => VolumeLocks.EvictedByLock(task)
        || task is { Eviction: null, Status.State: TaskState.Failed or TaskState.Complete };
}
