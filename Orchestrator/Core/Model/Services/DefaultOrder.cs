using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>The update and rollback order for specs that set none. It is start-first for a service with a domain whose
/// old and new tasks may overlap, unless the spec lacks <see cref="ServiceSpec.HasAutomaticOrder"/>.
/// Derived from the spec, and never stored.</summary>
public static class DefaultOrder
{
    public static UpdateOrder Of(ServiceSpec spec) =>
        spec.HasAutomaticOrder && GatewayOptions.Domains.IsSet(spec) && AllowsOverlap(spec)
            ? UpdateOrder.StartFirst
            : UpdateOrder.StopFirst;

    private static bool AllowsOverlap(ServiceSpec spec) =>
        !WritableMounts.Exist(spec.Template)
        && !ExclusiveServices.IsOnePerSlot(spec)
        && !IdentityOptions.Ordered.Of(spec)
        && ServiceOptions.VolumesFrom.Of(spec).IsEmpty
        && ServiceOptions.Devices.Of(spec).IsEmpty
        && !(spec.Endpoint?.Ports ?? []).Any(port => port.Mode == PublishMode.Host);
}
