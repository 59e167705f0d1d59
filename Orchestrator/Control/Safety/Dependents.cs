using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Safety;

/// <summary>Finds the services that refer to a service. <see cref="Claim"/> indexes the references. Pure.</summary>
internal static class Dependents
{
    /// <summary>Services of any namespace that depend on it: to start, for network or volumes, or for auth.</summary>
    public static IEnumerable<Service> Of(StateSnapshot state, Service service) =>
        ReferrerKeys(state, service.Id, service.Spec).Select(key => state.Unscoped.Services.GetValueOrDefault(key))
            .OfType<Service>().Concat(AuthServers.SitesOf(state, service.Id))
            .Where(other => other.Id != service.Id).DistinctBy(other => other.Id);

    /// <summary>Like <see cref="Of"/> without auth, but as newest revisions, which outlive a removed service.</summary>
    public static IEnumerable<ServiceRevision> RevisionsOf(StateSnapshot state, ServiceRevision service) =>
        ReferrerKeys(state, service.ServiceId, service.Spec).Select(key => state.Revisions.GetValueOrDefault(key))
            .OfType<ServiceRevision>().Where(other => other.ServiceId != service.ServiceId
                && other.Number == state.RevisionsOf(other.ServiceId).Last().Number);

    private static IEnumerable<string> ReferrerKeys(StateSnapshot state, ServiceId id, ServiceSpec spec) =>
        from name in new[] { spec.Name, id.Value }
        from prefix in new[] { Claim.OnSharedService(spec.Namespace, name), Claim.OnAwaited(spec.Namespace, name) }
        from claim in state.Claims.StartingWith(prefix)
        select claim.Value;
}
