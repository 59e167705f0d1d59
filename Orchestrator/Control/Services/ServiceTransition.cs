using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>Decides how a new spec affects a service's rolling update and the target of a manual rollback.
/// - A change that keeps the task template, such as scaling, joins an unfinished update.
/// - Otherwise a new update or rollback begins. No update begins for a job, or if no task is outdated.</summary>
/// <remarks>A test of <c>state.Format</c> is a feature gate: it leaves a field unset until all managers can store it.
/// In ascending order, the formats are UpdateProgress, Images, Lifecycle and Version05. An update status without
/// <c>From</c> was written before Lifecycle, and cannot be joined.</remarks>
/// <param name="next">has the new spec, and the revision whose task template the tasks should run</param>
internal sealed class ServiceTransition(
    StateSnapshot state, Service old, Service next, UpdateState updateState, bool isStackDeploy)
{
    private bool IsRollback => updateState != UpdateState.Updating;

    private bool ChangesTemplate => next.TemplateRevision != old.TemplateRevision;

    public Service Apply(ulong revision, string message, DateTimeOffset now)
    {
        var joinedUpdate = UpdateToJoin();
        var keepsRollbackTarget = joinedUpdate is not null || KeepsRollbackTarget();
        var rollbackAuth = keepsRollbackTarget ? old.PreviousRegistryAuth : old.RegistryAuth;
        return next with
        {
            Meta = old.Meta.Touched(now),
            Revision = revision,
            PreviousRevision = keepsRollbackTarget ? old.PreviousRevision : old.Revision,
            PreviousRegistryAuth = state.Format < Formats.Images ? "" : rollbackAuth,
            Job = JobUpdates.AfterUpdate(state, old, next.Spec, next.TemplateRevision, now),
            AwaitedTasks = ChangesTemplate ? [] : old.AwaitedTasks, // such as a migration that the update waits for
            // The routes whose maintenance page a user turned on, as opposed to a deployment or a rollback.
            ManualMaintenance = state.Format < Formats.Version05
                ? []
                : MaintenancePages.ManualAfter(old, next.Spec, isManual: !IsRollback && !isStackDeploy),
            UpdateStatus = joinedUpdate is null ? NewUpdate(message, now) : ResumedIfFailed(joinedUpdate, now),
        };
    }

    /// <summary>The unfinished update or rollback that this change joins, or null. For example, after scaling during a
    /// paused update, the update stays paused, and the rollback target stays the same.</summary>
    private UpdateStatus? UpdateToJoin()
    {
        if (ChangesTemplate || old.UpdateStatus is not { From: not null } update)
            return null;
        if (!update.IsInProgress && !update.IsPaused)
            return null;
        if (isStackDeploy || CanaryAnalysis.Applies(old)) // a new update would promote the canary
            return update;
        // Resubmitting the unchanged spec starts a new update, which is how users get a paused one going again.
        // Restrictions are derived from the caller's permissions, so they do not count as a change.
        var isResubmitted = Canonical.Same(old.Spec, next.Spec with { Restrictions = old.Spec.Restrictions });
        return isResubmitted ? null : update;
    }

    /// <summary>A stack deploy retries a failed update or rollback, in both cases as an update to the deployed spec.
    /// The new <c>StartedAt</c> resets the failures, and restarts any canary analysis.</summary>
    private UpdateStatus ResumedIfFailed(UpdateStatus status, DateTimeOffset now)
    {
        var hasFailed = status is { State: UpdateState.Paused, HasFailed: true }
            or { State: UpdateState.RollbackPaused };
        if (!isStackDeploy || !hasFailed)
            return status;
        var resumed = status.WithMessage(Revisions.InProgress);
        return resumed with { State = UpdateState.Updating, StartedAt = now, HasFailed = false };
    }

    private UpdateStatus? NewUpdate(string message, DateTimeOffset now)
    {
        if (old.Spec.Mode.IsJob)
            return null;
        if (IsRollback)
            return Initial(UpdateReason.Requested);
        if (state.Format < Formats.UpdateProgress)
            return null;
        var status = Initial(UpdateReason.None);
        if (state.Format < Formats.Lifecycle)
            return status;
        if (ChangesTemplate)
            return status with { Canary = ServiceOptions.UpdateCanary.Of(next.Spec) };
        var outdatedReplicas = status.Slots;
        return outdatedReplicas > 0 ? status : null; // as in Docker, scaling is not an update

        UpdateStatus Initial(UpdateReason reason) =>
            Revisions.InitialStatus(state, old, next.TemplateRevision, updateState, message, now, reason);
    }

    /// <summary>The old revision normally becomes the rollback target. There are two exceptions.</summary>
    private bool KeepsRollbackTarget()
    {
        if (old.UpdateStatus is { State: UpdateState.Paused, From: not null })
            return true; // never roll back to a paused update
        if (IsRollback || ChangesTemplate)
            return false;
        // After "deploy v1, deploy v2, scale", a rollback should still return to v1 and not just undo the scaling. So
        // the target stays if it has another task template than the current one.
        return old.PreviousRevision is { } number && state.Revision(old.Id, number) is { } target
            && TemplateIdentity.Find(state, old.Id, target.Spec)?.Number != old.TemplateRevision;
    }
}
