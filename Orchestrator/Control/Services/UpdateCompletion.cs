using Orchestrator.Control.Quotas;
using Orchestrator.Control.Traffic;

namespace Orchestrator.Control.Services;

/// <summary>Decides when a rolling update or rollback is complete, or must pause after its canaries.</summary>
/// <remarks>A slot is one replica. Canaries are the first few new tasks: the other slots are updated only after a user
/// or an automatic analysis has promoted the update.</remarks>
internal sealed class UpdateCompletion(TaskPlan plan, Service service, UpdateProgress progress)
{
    private UpdateContext Update => progress.Update;

    /// <summary>The change that completes the update, or pauses it for promotion; null if neither is due.</summary>
    public Change? Decide()
    {
        if (Update.Status is not { IsInProgress: true } status)
            return null;
        if (AwaitsCanaryAnalysis || AwaitsRetryOrNode || AwaitsJob || AwaitsStopsOnExcludedNodes(status))
            return null;
        // If the service is scaled to zero, the autoscaler starts one task to verify the new template. The update waits
        // for that task, unless the namespace's quota allows none.
        var isUnverified = plan.State.AwaitsVerification(service);
        if (isUnverified && QuotaHeadroom.MaxReplicas(plan.State, service) > 0)
            return null;
        var failed = progress.Failures.OneTaskPerFailedSlot();
        if (HasUnfinishedSlot(failed))
            return progress.Canaries.AreReady() ? PauseForPromotion(status) : null;
        // The newest task can still fail the update during its monitor period. IsDue requeues the service until then.
        var monitored = plan.Active.Where(task => Update.IsCreatedSinceStart(task) && !Update.HasCompletedBatch(task));
        var lastStart = monitored.Max(task => task.RunningSince);
        if (lastStart is not null && !plan.IsDue(lastStart.Value + Update.MonitorPeriod))
            return null;
        // The list visits every task, so that all missing confirmations are requested together.
        if (monitored.Where(MayHaveCrashed).ToList() is [_, ..])
            return null;
        return Update.SetStatus(WithFinalMessage(status, failed, isUnverified) with
        {
            State = status.State == UpdateState.Updating ? UpdateState.Completed : UpdateState.RollbackCompleted,
            CompletedAt = plan.Now,
        });
    }

    private bool MayHaveCrashed(ServiceTask task) => task is { Status.IsServing: true, RunningSince: { } start }
        && !plan.IsObserved(task, start + Update.MonitorPeriod);

    /// <summary>Once a canary exists, the analysis decides whether the update is promoted or rolled back.</summary>
    private bool AwaitsCanaryAnalysis => CanaryAnalysis.Applies(service) && Update.UpdatedSlots().Count > 0;

    /// <summary>A failed new task is being retried, or no node meets a global service's new constraints.</summary>
    private bool AwaitsRetryOrNode => Update.IsRetrying || Update.NoNodeReason is not null;

    /// <summary>With <c>depends_on</c>, the new version may need a job, such as a database migration, to complete
    /// first. Even a service without tasks waits: a task that starts meanwhile must get the old version, and gets it
    /// only while the update is in progress.</summary>
    private bool AwaitsJob => JobDependencies.AwaitedBy(plan.State, service).Any();

    /// <summary>A global service's tasks must leave the nodes that its new constraints exclude. They leave only after
    /// any canaries are promoted, which resets <c>Canary</c> to 0, so there is nothing to wait for earlier.</summary>
    private bool AwaitsStopsOnExcludedNodes(UpdateStatus status) => status.Canary == 0 && plan.Active.Any(task =>
        ExcludedTasks.IsExcluded(plan.State, task, service.Spec) && ExcludedTasks.IsCausedByUpdate(plan.State, task));

    /// <summary>Ignores the slots whose task has ended and will not be restarted, and those whose new task has failed.
    /// The update is still in progress, so its policy tolerates these failures.</summary>
    private bool HasUnfinishedSlot(ServiceTask[] failed)
    {
        var ended = progress.Replacements().Values.Where(task => Restarts.IsFinal(plan.State, task));
        var ignoredSlots = ended.Concat(failed).Select(task => task.SlotKey).ToHashSet();
        return plan.Active.Any(task => IsUnfinished(task) && !ignoredSlots.Contains(task.SlotKey));
    }

    /// <summary>The task must still be replaced, or has yet to start serving. A global service's task does not count if
    /// its node is blocked: such a node, for example a paused one, accepts no new task.</summary>
    private bool IsUnfinished(ServiceTask task) => !Update.IsNodeBlocked(task) && (Update.IsOutdated(task)
        || (!task.Status.IsServing && !Restarts.IsFinal(plan.State, task) && !Update.HasCompletedBatch(task)));

    private Change PauseForPromotion(UpdateStatus status)
    {
        var message = $"{progress.Canaries.TargetCount} of {plan.Active.Length} tasks run the new template, the others "
            + $"are waiting for promotion: swarmnet service promote {service.Spec.Name}"
            + $"{Namespaces.Flag(service.Namespace)}, or abort";
        return Update.SetStatus(status.WithMessage(message) with { State = UpdateState.Paused });
    }

    private UpdateStatus WithFinalMessage(UpdateStatus status, ServiceTask[] failed, bool isUnverified)
    {
        var done = status.State == UpdateState.Updating ? "update completed" : "rollback completed";
        if (isUnverified)
            return status.WithMessage(
                $"{done}, but was not verified: the namespace's quota allows no task", UpdateReason.Unverified);
        // Only an automatic rollback and "service abort" clear PreviousRevision, and an abort has the reason Requested.
        var isAutomaticRollback = service.PreviousRevision is null && status.Reason != UpdateReason.Requested;
        // Without its reason, a completed abort would look like the automatic rollback of a failed update.
        var reason = service.PreviousRevision is null && !isAutomaticRollback ? status.Reason : UpdateReason.None;
        if (failed.Length > 0 && !isAutomaticRollback)
        {
            var error = progress.Failures.ErrorSuffix(progress.Failures.LastFailed(failed));
            return status.WithMessage($"{done}, but {failed.Length} of its tasks failed, the last one{error}", reason);
        }
        if (status.Reason == UpdateReason.CanaryPromoted) // keep the result of the canary analysis
            return status.WithMessage($"{done}: {status.Message}", UpdateReason.CanaryPromoted);
        if (isAutomaticRollback) // keep the explanation of why the update failed
            return status.WithMessage($"{done}: {status.Message}");
        return status.WithMessage(done + DescribeKeptTasks(), reason);
    }

    /// <summary>A global service's old task is replaced only once its node accepts new tasks again.</summary>
    private string DescribeKeptTasks()
    {
        var nodes = plan.Active.Where(task => Update.IsOutdated(task) && !Restarts.IsFinal(plan.State, task))
            .Select(task => plan.State.Node(task.PinnedNode)).OfType<Node>().Where(node => node.IsReady).ToList();
        if (nodes is not [var first, ..])
            return "";
        var reason = first.IsOutdated ? first.OutdatedReason : "accepts no new tasks";
        var where = nodes.Count == 1 ? "1 node" : $"{nodes.Count} nodes";
        return $", but left the old task on {where}: node {first.Description.Hostname} {reason}";
    }
}
