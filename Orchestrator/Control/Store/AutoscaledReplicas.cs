namespace Orchestrator.Control.Store;

/// <summary>The effective replica count. The spec of an autoscaled service holds only its initial count.</summary>
public static class AutoscaledReplicas
{
    /// <summary>Null until the autoscaler has something to record.</summary>
    public static AutoscaleRecord? AutoscalerOf(this StateSnapshot state, ServiceId service) =>
        state.All(StoredKinds.Autoscalers).GetValueOrDefault(service.Value);

    public static ulong ReplicasOf(this StateSnapshot state, Service service) =>
        AutoscaleOptions.Of(service.Spec) is { } policy
            ? policy.Clamp((ulong?)state.AutoscalerOf(service.Id)?.Replicas ?? service.Spec.Mode.Replicas)
            : service.Spec.Mode.Replicas;

    public static ServiceSpec ScaledSpecOf(this StateSnapshot state, Service service) =>
        With(service.Spec, state.ReplicasOf(service));

    /// <summary>The spec to store. While autoscaling stays on, the old replica count is kept, so that a deployment
    /// that differs only in the count is a no-op.</summary>
    /// <param name="old">null for a new service</param>
    public static ServiceSpec ToStore(Service? old, ServiceSpec spec, bool isRollback = false)
    {
        if (AutoscaleOptions.Of(spec) is not { } policy)
            return spec;
        if (old is not null && AutoscaleOptions.Of(old.Spec) is not null)
            return With(spec, old.Spec.Mode.Replicas);
        return With(spec, policy.Clamp((isRollback ? old!.Spec : spec).Mode.Replicas));
    }

    private static ServiceSpec With(ServiceSpec spec, ulong replicas) =>
        replicas == spec.Mode.Replicas ? spec : spec with { Mode = spec.Mode with { Replicas = replicas } };
}
