using Orchestrator.Control.Quotas;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Decides when a rolling update or rollback is complete, or must pause for the promotion of its canaries.
/// A slot is one replica. <c>plan.IsDue</c> tests whether a time has come, or else requeues the service.</summary>
internal sealed class UpdateCompletion(
    TaskPlan plan, Service service, UpdateContext update, UpdateCanaries canaries, UpdateFailures failures)
{
    /// <summary>The change that completes the update, or pauses it for promotion; null if neither is due.</summary>
    public Change? CompletionChange(UpdateProgress progress)
    {
        if (update.Status is not { IsInProgress: true } || IsCompletionBlocked())
            return null;
        var isUnverified = plan.State.AwaitsVerification(service); // scaled to zero: the template has not run
        if (isUnverified && QuotaHeadroom.MaxReplicas(plan.State, service) > 0)
            return null; // the autoscaler starts a task
        var failed = failures.OneTaskPerFailedSlot();
        if (HasUnfinishedSlot(progress.Replacements().Values, failed))
            return canaries.AreReady() ? update.SetStatus(AwaitPromotion(update.Status, canaries.Count)) : null;
        var lastStart = plan.Active.Where(update.IsCreatedSinceStart).Max(task => task.RunningSince);
        if (lastStart + update.MonitorPeriod is { } monitorEnd && !plan.IsDue(monitorEnd))
            return null;
        return update.SetStatus(Completed(update.Status, failed, isUnverified) with
        {
            State = update.Status.State == UpdateState.Updating ? UpdateState.Completed : UpdateState.RollbackCompleted,
            CompletedAt = plan.Now,
        });
    }

    private bool IsCompletionBlocked() =>
        (CanaryAnalysis.Applies(service) && update.UpdatedSlots().Count > 0) // the analysis promotes or rolls back
        || update.IsRetrying || update.NoNodeReason is not null
        || UpdateGate.AwaitedJobs(plan.State, service).Any() // even without tasks: new ones need the old version
        || (update.Status!.Canary == 0 && plan.Active.Any(IsExcludedByUpdate));

    /// <summary>Whether a global service's task must leave its node only because of the new spec.</summary>
    private bool IsExcludedByUpdate(ServiceTask task) =>
        GlobalTasks.ExclusionOf(plan.State, task, service.Spec) is not null
        && NodeEligibility.Allows(plan.State.Node(task.PinnedNode!.Value)!, plan.State.SpecOf(task));

    /// <summary>If the policy tolerates failures, slots whose new task has failed do not delay completion.</summary>
    private bool HasUnfinishedSlot(IEnumerable<ServiceTask> replacements, ServiceTask[] failed)
    {
        var skippedSlots = replacements.Where(task => Restarts.IsFinal(plan.State, task)).Concat(failed)
            .Select(task => task.SlotKey).ToHashSet();
        return plan.Active.Any(task => IsUnfinished(task) && !skippedSlots.Contains(task.SlotKey));
    }

    private bool IsUnfinished(ServiceTask task) => !update.IsNodeBlocked(task)
        && (update.NeedsUpdate(task) || (!task.Status.IsServing && !Restarts.IsFinal(plan.State, task)));

    private UpdateStatus AwaitPromotion(UpdateStatus status, int canaryCount)
    {
        var message = $"{canaryCount} of {plan.Active.Length} tasks run the new template, the others are waiting for "
            + $"promotion: swarmnet service promote {service.Spec.Name}{Namespaces.Flag(service.Namespace)}, "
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
        var isAutomaticRollback = service.PreviousRevision is null && status.Reason != UpdateReason.Requested;
        if (isAutomaticRollback || (isPromoted && failed.Length == 0))
            return status.WithMessage($"{done}: {status.Message}", isPromoted ? status.Reason : UpdateReason.None);
        if (failed.Length == 0)
            return status.WithMessage(done);
        var errorSuffix = failures.ErrorSuffix(failures.LastFailed(failed));
        return status.WithMessage($"{done}, but {failed.Length} of its tasks failed, the last one{errorSuffix}");
    }
}
