using Orchestrator.Control.Quotas;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Decides when a rolling update or rollback is complete, or must pause for the promotion of its canaries.
/// A slot is one replica. <c>plan.IsDue</c> tests whether a time has come, or else requeues the service.</summary>
internal sealed class UpdateCompletion(TaskPlan plan, Service service, UpdateProgress progress)
{
    private UpdateContext Update => progress.Update;

    /// <summary>The change that completes the update, or pauses it for promotion; null if neither is due.</summary>
    public Change? Decide()
    {
        if (Update.Status is not { IsInProgress: true } status || MustWait(status))
            return null;
        var isUnverified = plan.State.AwaitsVerification(service); // scaled to zero: the template has not run
        if (isUnverified && QuotaHeadroom.MaxReplicas(plan.State, service) > 0)
            return null; // the autoscaler starts a task
        var failed = progress.Failures.OneTaskPerFailedSlot();
        if (HasUnfinishedSlot(failed))
            return progress.Canaries.AreReady() ? Update.SetStatus(PausedForPromotion(status)) : null;
        var lastStart = plan.Active.Where(Update.IsCreatedSinceStart).Max(task => task.RunningSince);
        if (lastStart is not null && !plan.IsDue(lastStart.Value + Update.MonitorPeriod))
            return null;
        return Update.SetStatus(WithFinalMessage(status, failed, isUnverified) with
        {
            State = status.State == UpdateState.Updating ? UpdateState.Completed : UpdateState.RollbackCompleted,
            CompletedAt = plan.Now,
        });
    }

    private bool MustWait(UpdateStatus status)
    {
        if (CanaryAnalysis.Applies(service) && Update.UpdatedSlots().Count > 0)
            return true; // the analysis promotes the update, or rolls it back
        if (Update.IsRetrying || Update.NoNodeReason is not null)
            return true;
        // This applies even without tasks. A task that starts before the job has completed must get the old version,
        // which it does only while the update is in progress.
        if (JobDependencies.AwaitedBy(plan.State, service).Any())
            return true;
        // A global service's tasks must leave the nodes that the update excludes. With canaries, they do so only after
        // the promotion, so the pause for that promotion must not wait for them.
        return status.Canary == 0 && plan.Active.Any(task => ExcludedTasks.IsExcluded(plan.State, task, service.Spec)
            && ExcludedTasks.IsCausedByUpdate(plan.State, task));
    }

    /// <summary>If the policy tolerates failures, slots whose new task has failed do not delay completion.</summary>
    private bool HasUnfinishedSlot(ServiceTask[] failed)
    {
        var skippedSlots = progress.Replacements().Values.Where(task => Restarts.IsFinal(plan.State, task))
            .Concat(failed).Select(task => task.SlotKey).ToHashSet();
        return plan.Active.Any(task => IsUnfinished(task) && !skippedSlots.Contains(task.SlotKey));
    }

    private bool IsUnfinished(ServiceTask task) => !Update.IsNodeBlocked(task)
        && (Update.IsOutdated(task) || (!task.Status.IsServing && !Restarts.IsFinal(plan.State, task)));

    private UpdateStatus PausedForPromotion(UpdateStatus status)
    {
        var message = $"{progress.Canaries.TargetCount} of {plan.Active.Length} tasks run the new template, the others "
            + $"are waiting for promotion: swarmnet service promote {service.Spec.Name}"
            + $"{Namespaces.Flag(service.Namespace)}, or abort";
        return status.WithMessage(message) with { State = UpdateState.Paused };
    }

    private UpdateStatus WithFinalMessage(UpdateStatus status, ServiceTask[] failed, bool isUnverified)
    {
        var done = status.State == UpdateState.Updating ? "update completed" : "rollback completed";
        if (isUnverified)
            return status.WithMessage(
                $"{done}, but was not verified: the namespace's quota allows no task", UpdateReason.Unverified);
        // An automatic rollback keeps the message that explains the failure. Like an abort, it has cleared
        // PreviousRevision, but no user requested it.
        var isAutomaticRollback = service.PreviousRevision is null && status.Reason != UpdateReason.Requested;
        var isPromoted = status.Reason == UpdateReason.CanaryPromoted;
        if (isAutomaticRollback)
            return status.WithMessage($"{done}: {status.Message}", isPromoted ? status.Reason : UpdateReason.None);
        if (failed.Length > 0)
        {
            var error = progress.Failures.ErrorSuffix(progress.Failures.LastFailed(failed));
            return status.WithMessage($"{done}, but {failed.Length} of its tasks failed, the last one{error}");
        }
        // A promoted canary keeps the message with the result of its analysis.
        return isPromoted ? status.WithMessage($"{done}: {status.Message}", status.Reason) : status.WithMessage(done);
    }
}
