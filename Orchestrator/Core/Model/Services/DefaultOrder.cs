using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Model;

/// <summary>The update and rollback order for specs that set none. It is start-first for a service with a domain whose
/// old and new tasks may overlap, unless the service predates 0.4 (<see cref="ServiceSpec.HasAutomaticOrder"/>).
/// Derived from the spec, and never stored.</summary>
public static class DefaultOrder
{
    public static UpdateOrder Of(ServiceSpec spec) =>
        spec.HasAutomaticOrder && GatewayOptions.Domains.IsSet(spec) && AllowsOverlap(spec)
            ? UpdateOrder.StartFirst
            : UpdateOrder.StopFirst;

    /// <summary>Carries the stored spec's default order over to an update, by removing a start-first that only repeats
    /// it. <c>inspect</c> shows the default as start-first, and a client may write that output back. As an explicit
    /// setting, it would stay when a volume is added later, and let two tasks write to that volume at once.</summary>
    public static ServiceSpec Inherit(ServiceSpec spec, ServiceSpec stored)
    {
        spec = spec with { HasAutomaticOrder = stored.HasAutomaticOrder };
        // Only a spec that has all defaults filled in can be the output of inspect.
        if (Of(stored) != UpdateOrder.StartFirst || !Canonical.Same(spec, SpecDefaults.Insert(spec)))
            return spec;
        return spec with
        {
            Update = WithoutDefault(spec.Update!, stored.Update),
            Rollback = WithoutDefault(spec.Rollback!, stored.Rollback),
        };
    }

    private static UpdatePolicy WithoutDefault(UpdatePolicy policy, UpdatePolicy? stored) =>
        stored?.Order is null && policy.Order == UpdateOrder.StartFirst ? policy with { Order = null } : policy;

    private static bool AllowsOverlap(ServiceSpec spec) =>
        !WritableMounts.NeedSingleWriter(spec.Template, order: null)
        && !ExclusiveServices.IsOnePerSlot(spec)
        && !IdentityOptions.Ordered.Of(spec)
        && ServiceOptions.VolumesFrom.Of(spec).IsEmpty
        && ServiceOptions.Devices.Of(spec).IsEmpty
        && !(spec.Endpoint?.Ports ?? []).Any(port => port.Mode == PublishMode.Host);
}
