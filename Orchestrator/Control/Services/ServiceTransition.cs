using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>Decides how a new spec affects a service's rolling update and the target of a manual rollback.</summary>
/// <remarks>A test of <c>state.Format</c> is a feature gate: it leaves a field unset until all managers can store it.
/// In ascending order, the formats are UpdateProgress, Images, Lifecycle and Version05.</remarks>
/// <param name="next">has the new spec, and the revision whose task template the tasks should run</param>
internal sealed class ServiceTransition(
    StateSnapshot state, Service old, Service next, UpdateState updateState, bool isStackDeploy)
{
    private bool IsUpdate => updateState == UpdateState.Updating; // as opposed to a rollback

    private bool ChangesTemplate => next.TemplateRevision != old.TemplateRevision;

    public Service Apply(ulong revision, string message, DateTimeOffset now)
    {
        var continuesUpdate = ContinuesUpdate();
        var (rollbackTarget, rollbackAuth) = continuesUpdate || KeepsRollbackTarget()
            ? (old.PreviousRevision, old.PreviousRegistryAuth)
            : ((ulong?)old.Revision, old.RegistryAuth);
        return next with
        {
            Meta = old.Meta.Touched(now),
            Revision = revision,
            PreviousRevision = rollbackTarget,
            PreviousRegistryAuth = state.Format < Formats.Images ? "" : rollbackAuth,
            Job = JobRuns.AfterUpdate(state, old, next.Spec, next.TemplateRevision, now),
            AwaitedTasks = ChangesTemplate ? [] : old.AwaitedTasks, // such as a migration that the update waits for
            // The routes whose maintenance page a user turned on, as opposed to a deployment or a rollback.
            ManualMaintenance = state.Format < Formats.Version05
                ? []
                : MaintenancePages.ManualAfter(old, next.Spec, IsUpdate && !isStackDeploy),
            UpdateStatus = continuesUpdate
                ? StatusOfContinuedUpdate(old.UpdateStatus!, now)
                : StatusOfNewUpdate(message, now),
        };
    }

    /// <summary>Whether the change joins an unfinished update. Scaling during a paused update does: the update stays
    /// paused, and the rollback target stays the same.</summary>
    private bool ContinuesUpdate()
    {
        var isUnfinished = old.UpdateStatus is { From: not null } and ({ IsPaused: true } or { IsInProgress: true });
        if (!isUnfinished || ChangesTemplate)
            return false;
        if (isStackDeploy || CanaryAnalysis.Applies(old)) // a new update would promote the canary
            return true;
        // Resubmitting the unchanged spec starts a new update, which is how users get a paused one going again.
        // Restrictions are derived from the caller's permissions, so they do not count as a change.
        return !Canonical.Same(old.Spec, next.Spec with { Restrictions = old.Spec.Restrictions });
    }

    /// <summary>A stack deploy retries a failed update or rollback, in both cases as an update to the deployed spec.
    /// The new <c>StartedAt</c> resets the failures, and restarts any canary analysis.</summary>
    private UpdateStatus StatusOfContinuedUpdate(UpdateStatus status, DateTimeOffset now)
    {
        var hasFailed = status is { State: UpdateState.Paused, HasFailed: true }
            or { State: UpdateState.RollbackPaused };
        if (!isStackDeploy || !hasFailed)
            return status;
        var resumed = status.WithMessage(Revisions.InProgress);
        return resumed with { State = UpdateState.Updating, StartedAt = now, HasFailed = false };
    }

    private UpdateStatus? StatusOfNewUpdate(string message, DateTimeOffset now)
    {
        if (old.Spec.Mode.IsJob || (IsUpdate && state.Format < Formats.UpdateProgress))
            return null;
        var reason = updateState == UpdateState.RollbackStarted ? UpdateReason.Requested : UpdateReason.None;
        var initial = Revisions.InitialStatus(state, old, next.TemplateRevision, updateState, message, now, reason);
        if (!IsUpdate || state.Format < Formats.Lifecycle)
            return initial;
        if (ChangesTemplate)
            return initial with { Canary = ServiceOptions.UpdateCanary.Of(next.Spec) };
        var hasOutdatedReplicas = initial.Slots > 0;
        return hasOutdatedReplicas ? initial : null; // as in Docker, scaling is not an update
    }

    /// <summary>The old revision normally becomes the rollback target. There are two exceptions.</summary>
    private bool KeepsRollbackTarget()
    {
        if (old.UpdateStatus is { State: UpdateState.Paused, From: not null })
            return true; // never roll back to a paused update
        // After "deploy v1, deploy v2, scale", a rollback should still return to v1 and not just undo the scaling.
        return IsUpdate && !ChangesTemplate && RollbackWouldChangeTemplate();
    }

    private bool RollbackWouldChangeTemplate() =>
        old.PreviousRevision is { } number && state.Revision(old.Id, number) is { } target
        && TemplateIdentity.Find(state, old.Id, target.Spec)?.Number != old.TemplateRevision;
}
