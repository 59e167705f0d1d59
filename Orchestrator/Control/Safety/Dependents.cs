using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Safety;

/// <summary>Finds the services that refer to a service, through the store's secondary index. Pure.</summary>
public static class Dependents
{
    /// <summary>The services, in any namespace, that wait for this service to start, share its network or volumes, or
    /// authenticate requests through it.</summary>
    public static IEnumerable<Service> Of(StateSnapshot state, Service service) =>
        ReferrerKeys(state, service.Id, service.Spec).Select(key => state.AllNamespaces.Services.GetValueOrDefault(key))
            .OfType<Service>().Concat(AuthServers.ProtectedServicesOf(state, service.Id))
            .Where(other => other.Id != service.Id).DistinctBy(other => other.Id);

    /// <summary>Like <see cref="Of"/>, but ignores authentication and returns each dependent's newest revision. This
    /// also finds removed services, whose revisions are kept.</summary>
    public static IEnumerable<ServiceRevision> RevisionsOf(StateSnapshot state, ServiceRevision service) =>
        ReferrerKeys(state, service.ServiceId, service.Spec).Select(key => state.Revisions.GetValueOrDefault(key))
            .OfType<ServiceRevision>().Where(other => other.ServiceId != service.ServiceId
                && other.Number == state.RevisionsOf(other.ServiceId).Last().Number);

    private static IEnumerable<string> ReferrerKeys(StateSnapshot state, ServiceId id, ServiceSpec spec) =>
        from name in new[] { spec.Name, id.Value }
        from prefix in new[] // the key prefixes for a shared network or shared volumes, and for depends_on
            { IndexKey.OnSharedService(spec.Namespace, name), IndexKey.OnDependency(spec.Namespace, name) }
        from entry in state.IndexEntries.StartingWith(prefix)
        select entry.Value;
}
