namespace Orchestrator.Control.Stacks;

/// <summary>The verdict on one service's last change, which commands such as <c>service update</c> wait for. Pure.
/// </summary>
/// <remarks>"Ready" is <see cref="ServiceRollout"/>'s, as in a deployment. The wait differs in four ways:
/// - The newest run of a scheduled job is awaited, because <c>service run</c> starts it.
/// - A task that has failed for good is reported once the other tasks have settled, so that they can be counted.
/// - A task that should stop on a down node is not awaited, so that scaling down works while a host is dead.
/// - Tasks that crash before they are ready are awaited without a limit. No deployment says which services they need,
///   and the user may be about to create those.</remarks>
public static class ServiceVerdict
{
    public static RolloutStatus Of(ReconcileContext context, Service service)
    {
        var changedAt = (context.State.Revision(service.Id, service.Revision)?.Meta ?? service.Meta).CreatedAt;
        var rollout = new ServiceRollout(context, service, changedAt) { IsStandalone = true };
        var status = rollout.Decide();
        // A job has its retry limit, and an update its failure action.
        if (status.Stage != RolloutStage.Pending || service.Spec.Mode.IsJob
            || service.UpdateStatus is { IsInProgress: true })
            return status;
        var crashLoops = new CrashLoops(context, [rollout], changedAt);
        return crashLoops.LoopAfterReadiness(rollout) ?? crashLoops.StatusOfSparedStart(rollout)
            ?? crashLoops.StatusOfUnreachable(rollout) ?? status;
    }
}
