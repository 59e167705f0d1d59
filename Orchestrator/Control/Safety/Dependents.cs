using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Safety;

/// <summary>Finds the services that refer to a service, using the store's reverse index ("claims"). Pure.</summary>
internal static class Dependents
{
    /// <summary>Services in any namespace that wait for this one, share with it, or use it for forward auth.</summary>
    public static IEnumerable<Service> Of(StateSnapshot state, Service service) =>
        OwnersOfClaims(state, service.Id, service.Spec).Select(key => state.Unscoped.Services.GetValueOrDefault(key))
            .OfType<Service>().Concat(AuthServers.SitesOf(state, service.Id))
            .Where(other => other.Id != service.Id).DistinctBy(other => other.Id);

    /// <summary>The newest revision of each service, even a removed one, that waits for or shares with it.</summary>
    public static IEnumerable<ServiceRevision> RevisionsOf(StateSnapshot state, ServiceRevision service) =>
        OwnersOfClaims(state, service.ServiceId, service.Spec).Select(key => state.Revisions.GetValueOrDefault(key))
            .OfType<ServiceRevision>().Where(other => other.ServiceId != service.ServiceId
                && other.Number == state.RevisionsOf(other.ServiceId).Last().Number);

    private static IEnumerable<string> OwnersOfClaims(StateSnapshot state, ServiceId id, ServiceSpec spec) =>
        from name in new[] { spec.Name, id.Value }
        from prefix in new[] { Claim.OnSource(spec.Namespace, name), Claim.OnAwaited(spec.Namespace, name) }
        from claim in state.Claims.StartingWith(prefix)
        select claim.Value;
}
