using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.Convergence;

internal enum RolloutPhase
{
    Waiting,

    /// <summary>No task is starting or stopping. The service is watched briefly for a crash.</summary>
    Verifying,

    /// <summary>The tasks are ready, and only a stated monitor period remains.</summary>
    Monitoring,
    Converged,
    Paused,
    RolledBack,

    /// <summary>Tasks have failed and will not be replaced. This state is final.</summary>
    Ended,

    /// <summary>Tasks are replaced, but keep crashing.</summary>
    CrashLoop,
}

internal sealed record RolloutState(RolloutPhase Kind, string Message = "")
{
    public static RolloutState Scheduled(DateTimeOffset firstRun) =>
        new(RolloutPhase.Converged, $"the first run is scheduled for {firstRun.UtcDateTime:u}");
}

/// <summary>Reads the managers' verdict on one service, for the change that the command has requested.</summary>
/// <param name="isRollback">the user requested the rollback, so its completion counts as success</param>
/// <param name="awaitsReplicas">the command has changed the number of replicas, which also applies during a canary
/// stage</param>
internal sealed class RolloutReader(bool isRollback, bool awaitsReplicas = false)
{
    public ObservedService Read(ServiceSnapshot service)
    {
        var verdict = service.Rollout ?? throw UpgradeErrors.OutdatedCluster(where: null);
        var rollout = StateOf(service, verdict, SanitizedText.Of(verdict.Message ?? ""));
        return new(service, ProgressEvaluator.Evaluate(service), rollout);
    }

    private RolloutState StateOf(ServiceSnapshot service, RolloutDto verdict, string message) =>
        (verdict.State, verdict.Code) switch
        {
            (RolloutDto.Pending, null) => new(RolloutPhase.Waiting),
            // The verdict is on the version that the service has returned to, and not on the requested one.
            _ when service.UpdateState == "rollback_completed" && !isRollback =>
                new(RolloutPhase.RolledBack, service.UpdateMessage),
            (RolloutDto.Pending, RolloutDto.Verifying) => new(RolloutPhase.Verifying),
            (RolloutDto.Pending, RolloutDto.Monitoring) => new(RolloutPhase.Monitoring, message),
            (RolloutDto.Ready, _) =>
                service.FirstRunAt is { } due ? RolloutState.Scheduled(due) : new(RolloutPhase.Converged),
            (RolloutDto.AwaitsPromotion, RolloutDto.Scaling) when awaitsReplicas => new(RolloutPhase.Waiting),
            (RolloutDto.AwaitsPromotion, _) => new(RolloutPhase.Converged, message),
            (RolloutDto.Failed, RolloutDto.Paused) => new(RolloutPhase.Paused, message),
            (RolloutDto.Failed, RolloutDto.CrashLoop) => new(RolloutPhase.CrashLoop, message),
            (RolloutDto.Failed, _) => new(RolloutPhase.Ended, message),
            _ => new(RolloutPhase.Waiting),
        };
}
