using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>Decides how a new spec affects a service's rolling update and the target of a manual rollback.
/// - A change that keeps the task template, such as scaling, joins an unfinished update.
/// - Otherwise a new update or rollback begins. No update begins for a job, or if no task is outdated.</summary>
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
        var job = JobUpdates.AfterUpdate(state, old, next.Spec, next.TemplateRevision, now);
        var status = joinedUpdate is null ? NewStatus(message, now) : ResumedIfFailed(joinedUpdate, now);
        var staysHeld = old.IsHeld && !RequestsRun(job);
        return next with
        {
            Meta = old.Meta.Touched(now),
            Revision = revision,
            PreviousRevision = keepsRollbackTarget ? old.PreviousRevision : old.Revision,
            PreviousRegistryAuth = rollbackAuth,
            Job = job,
            OneShot = old.OneShot is { } oneShot ? oneShot with { IsHeld = staysHeld } : null,
            AwaitedTasks = ChangesTemplate ? [] : old.AwaitedTasks, // such as a migration that the update waits for
            // The routes whose maintenance page a user turned on, as opposed to a deployment or a rollback.
            ManualMaintenance = MaintenancePages.ManualAfter(old, next.Spec, isManual: !IsRollback && !isStackDeploy),
            UpdateStatus = staysHeld ? null : status,
        };
    }

    /// <summary>Whether the change would start tasks, or makes a held one-shot another kind of service.</summary>
    private bool RequestsRun(JobStatus? job)
    {
        if (!OneShotHistory.MayBeKept(next))
            return true;
        return job is null
            ? !TemplateIdentity.AreEquivalent(old.Spec, next.Spec) || old.Spec.Mode.Replicas != next.Spec.Mode.Replicas
            : job.LastRun != old.Job?.LastRun;
    }

    /// <summary>The unfinished update or rollback that this change joins, or null. For example, after scaling during a
    /// paused update, the update stays paused, and the rollback target stays the same.</summary>
    private UpdateStatus? UpdateToJoin()
    {
        // From is the revision before the update. An older record may lack it, and then cannot be joined.
        if (ChangesTemplate || old.UpdateStatus is not { From: not null } update)
            return null;
        if (!update.IsInProgress && !update.IsPaused)
            return null;
        // A new update of the same template has no canary limit, so it would promote the canaries. Neither a stack
        // deploy nor a change during a canary analysis may do that.
        if (isStackDeploy || CanaryAnalysis.Applies(old))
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

    /// <returns>null if neither an update nor a rollback begins</returns>
    private UpdateStatus? NewStatus(string message, DateTimeOffset now)
    {
        if (old.Spec.Mode.IsJob)
            return null;
        var reason = IsRollback ? UpdateReason.Requested : UpdateReason.None;
        var status = Revisions.InitialStatus(state, old, next.TemplateRevision, updateState, message, now, reason);
        if (IsRollback)
            return status;
        if (ChangesTemplate)
            return status with { Canary = ServiceOptions.UpdateCanary.Of(next.Spec) };
        var hasOutdatedReplicas = status.Slots > 0;
        return hasOutdatedReplicas ? status : null; // as in Docker, scaling alone is not an update
    }

    /// <summary>The revision that is replaced normally becomes the rollback target. There are two exceptions.</summary>
    private bool KeepsRollbackTarget()
    {
        // 1. Its own update is paused, so that revision has failed or is unproven.
        if (old.UpdateStatus is { State: UpdateState.Paused, From: not null })
            return true;
        // 2. After "deploy v1, deploy v2, scale", a rollback should still return to v1 and not just undo the scaling.
        if (IsRollback || ChangesTemplate || !Revisions.AreSameForRollback(old.Spec, next.Spec))
            return false;
        return old.PreviousRevision is { } number && state.Revision(old.Id, number) is { } target
            && !Revisions.AreSameForRollback(target.Spec, old.Spec);
    }
}
