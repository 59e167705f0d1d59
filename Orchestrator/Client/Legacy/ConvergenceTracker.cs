using Orchestrator.Client.Convergence;

namespace Orchestrator.Client.Legacy;

/// <summary>Decides when a service has converged, for managers that send no <see cref="ServiceDto.Rollout"/>. Tasks
/// must stay up briefly: they may crash at startup.</summary>
/// <param name="isRollback">the user requested the rollback, so its completion counts as success</param>
internal sealed class ConvergenceTracker(bool isRollback)
{
    /// <summary>Shorter than docker's 5 s, since the user waits for it. Enough to catch a startup crash.</summary>
    public static readonly TimeSpan StableTime = TimeSpan.FromSeconds(1.5);

    private DateTimeOffset? _steadySince;

    /// <summary>The command has changed the number of replicas, which also applies during a canary stage.</summary>
    public bool AwaitsReplicas { get; init; }

    public RolloutState Evaluate(ServiceSnapshot service, ServiceProgress progress, DateTimeOffset now)
    {
        _steadySince = progress.IsSteady ? _steadySince ?? now : null;
        if (service.FirstRunAt is { } due)
            return RolloutState.Scheduled(due);
        if (service.Outcome.Length > 0)
            return JobState(service);
        return service.UpdateState switch
        {
            "paused" when service.IsCanary && AwaitsReplicas && !HasAllReplicas(service) =>
                new RolloutState(RolloutPhase.Waiting),
            "paused" when service.IsCanary => new RolloutState(RolloutPhase.Converged, service.UpdateMessage),
            "paused" => new RolloutState(RolloutPhase.Paused, $"the update is paused: {service.UpdateMessage}"),
            "rollback_paused" =>
                new RolloutState(RolloutPhase.Paused, $"the rollback is paused: {service.UpdateMessage}"),
            "updating" or "rollback_started" => new RolloutState(RolloutPhase.Waiting),
            "rollback_completed" when progress.IsSteady && !isRollback =>
                new RolloutState(RolloutPhase.RolledBack, service.UpdateMessage),
            // Without tasks, either no node is eligible or the leader has yet to create them.
            _ when service.IsGlobal && progress.Total == 0 && now - _steadySince < StableTime =>
                new RolloutState(RolloutPhase.Waiting),
            _ => Verify(progress, now),
        };
    }

    /// <summary>For a canary update: whether every replica has started, and every replaced task has stopped.</summary>
    private static bool HasAllReplicas(ServiceSnapshot service)
    {
        var tasks = service.Tasks.Concat(service.Outdated).Where(service.IsStateKnown).ToList();
        var filledSlots = tasks.Where(task => task.ShouldRun || service.HasEndedForGood(task))
            .DistinctBy(task => task.Slot).Count();
        var runningSlots = tasks.Where(task => task.ShouldRun).DistinctBy(task => task.Slot).Count();
        // If every replica is a canary, one extra slot may keep an old task as the baseline to compare them with.
        var maxSurge = service.Desired > 0 && service.Tasks.Count(task => task.ShouldRun) >= service.Desired ? 1 : 0;
        return filledSlots >= service.Desired && runningSlots <= service.Desired + maxSurge
            && tasks.TrueForAll(HasConverged);

        bool HasConverged(ObservedTask task) =>
            task.ShouldRun ? task.State == "running" || task.HasFinished : !service.IsUnfinishedOnLiveNode(task);
    }

    /// <summary>For a job, the managers report the outcome of the run.</summary>
    private static RolloutState JobState(ServiceSnapshot service) => service.Outcome switch
    {
        "open" => new RolloutState(RolloutPhase.Waiting),
        "complete" => new RolloutState(RolloutPhase.Converged),
        var end => new RolloutState(RolloutPhase.Ended, $"the job run {end}: {service.OutcomeMessage}"),
    };

    private RolloutState Verify(ServiceProgress progress, DateTimeOffset now)
    {
        if (_steadySince is not { } since)
            return new RolloutState(RolloutPhase.Waiting);
        if (progress.HasRunning && now - since < StableTime)
            return new RolloutState(RolloutPhase.Verifying);
        return progress.Failed == 0
            ? new RolloutState(RolloutPhase.Converged)
            : new RolloutState(RolloutPhase.Ended, $"{progress.Failed} of {progress.Total} tasks failed and will not "
                + "be restarted: the restart policy allows no more attempts");
    }
}
