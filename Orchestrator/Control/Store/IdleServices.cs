namespace Orchestrator.Control.Store;

public static class IdleServices
{
    /// <summary>The service has no tasks on purpose, and the next request starts one.</summary>
    public static bool IsIdle(this StateSnapshot state, Service service) =>
        AutoscaleOptions.Of(service.Spec) is not null && ActivationOptions.ScalesToZero(service.Spec)
        && state.ReplicasOf(service) == 0;

    /// <summary>An idle service has a new template, which one task must verify before the update completes.</summary>
    public static bool AwaitsVerification(this StateSnapshot state, Service service) =>
        service.UpdateStatus is { State: UpdateState.Updating } && service.UpdateChangesTemplate()
        && state.IsIdle(service);
}
