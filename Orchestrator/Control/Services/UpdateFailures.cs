using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Services;

/// <summary>Decides whether a rolling update has failed as a whole, and then pauses it or rolls it back. It fails if
/// its tasks fit no node, if too many slots (replicas) have failed, or if it has broken a database cluster.</summary>
internal sealed class UpdateFailures(TaskPlan plan, Service service, UpdateContext update, SlotFailures slots)
{
    private const string UpdateTogether = "If the services must be updated together, set --member-of none on them";

    private bool TakesTurns => ServiceGroups.TakesTurns(service, update.Policy.Parallelism);

    /// <summary>The changes that pause or roll back the update if it has failed; otherwise empty.</summary>
    public ImmutableArray<Change> Changes()
    {
        if (update.StartedAt is not { } startedAt || update.Policy.FailureAction == FailureAction.Continue)
            return [];
        // Placement is checked first, because a placement problem also fails tasks.
        if ((PlacementFailure(startedAt) ?? TaskFailure() ?? PeerFailure(startedAt)) is not { } reason)
            return [];
        if (update.Status!.State == UpdateState.RollbackStarted)
            return [update.SetStatus(
                update.Status.WithMessage($"rollback paused {reason}") with { State = UpdateState.RollbackPaused })];
        if (update.Policy.FailureAction != FailureAction.Rollback)
            return Pause(reason);
        if (OneShots.IsMigration(plan.State, service)
            || FinishedServices.HasCompleted(plan.State, service, update.Status.From ?? 0))
            return Pause(
                $"{reason}. A migration is not rolled back, because its earlier version may not suit the data");
        if (KeptVolumes.BlockerOfRollback(plan.State, service) is { } copy)
            return Pause($"{reason}. It is not rolled back, because volume {copy.DisplayName} has files of the new "
                + "image, which would hide those of the old one");
        var rollback = Revisions.RollBack(plan.State, service, $"update rolled back {reason}", plan.Now);
        return rollback.IsEmpty ? Pause(reason) : rollback;
    }

    private ImmutableArray<Change> Pause(string reason)
    {
        var paused = update.Status!.WithMessage($"update paused {reason}");
        return [update.SetStatus(paused with { State = UpdateState.Paused, HasFailed = true })];
    }

    private string? PlacementFailure(DateTimeOffset startedAt)
    {
        if (update.NoNodeReason is not null && plan.IsDue(startedAt + ServiceOptions.UpdateDeadline.Of(service.Spec)))
            return $"because {update.NoNodeReason}";
        var hasLostReplica = update.Status!.State == UpdateState.Updating && plan.Active.Any(HasLostReplica);
        return hasLostReplica && !plan.State.Nodes.Values.Any(node => NodeEligibility.Allows(node, service.Spec))
            ? "because a task has ended, and no node meets the new constraints"
            : null;
    }

    /// <summary>Whether the new task is unschedulable, and the old task that it replaces has ended. The replica then
    /// stays down unless the update is marked as failed, which restores the old template.</summary>
    private bool HasLostReplica(ServiceTask task)
    {
        if (!UpdateDeadlocks.IsUnschedulable(task) || update.IsOutdated(task) || task.Restart is not { } restart)
            return false;
        return plan.Find(restart.Replaces) is { RunningSince: not null } old && old.Status.State.IsTerminal()
            && update.IsOutdated(old);
    }

    private string? TaskFailure()
    {
        var failed = slots.OneTaskPerFailedSlot();
        var exceedsRatio = failed.Length > 0 && failed.Length > update.Policy.MaxFailureRatio * update.Status!.Slots;
        if (!exceedsRatio)
            return null;
        var lastFailed = slots.LastFailed(failed);
        // Some clustered databases reject peers with different settings, so a member updated alone never becomes ready.
        var mayNeedPeers = TakesTurns && lastFailed.RunningSince is null
            && !ServiceGroups.OthersOf(plan.State, service).IsEmpty;
        return $"due to failure or early termination of task {lastFailed.Id}{slots.ErrorSuffix(lastFailed)}"
            + (mayNeedPeers ? $". {UpdateTogether}" : "");
    }

    /// <summary>Fails the update if the same update has already broken another service of the database cluster (a
    /// peer). That protects the old tasks that still serve, so it does not apply once there are none.</summary>
    private string? PeerFailure(DateTimeOffset startedAt)
    {
        if (update.Status!.State != UpdateState.Updating || !TakesTurns)
            return null;
        var brokenPeer = PeerOutages.BrokenByUpdate(plan.State, service, startedAt);
        if (brokenPeer is null || !plan.Active.Any(task => task.Status.IsServing && update.IsOutdated(task)))
            return null;
        return $"due to failure of the update of {brokenPeer.Spec.Name}, which is in the same group. {UpdateTogether}";
    }
}
