using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Model;

/// <summary>The update and rollback order for specs that set none. Derived from the spec, and never stored.</summary>
public static class DefaultOrder
{
    public static UpdateOrder Of(ServiceSpec spec) =>
        spec.HasAutomaticOrder && GatewayOptions.Domains.IsSet(spec) && AllowsOverlap(spec)
            ? UpdateOrder.StartFirst
            : UpdateOrder.StopFirst;

    /// <summary>
    /// Keeps the default order implicit when a client writes back the output of <c>inspect</c>, which shows it as
    /// start-first. An explicit start-first would let two tasks write at once to a volume that is added later.
    /// </summary>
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
