using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Port routing for the tasks of Kubernetes workloads. Their published ports come from Kubernetes Services,
/// so the ports can change without replacing the tasks.</summary>
internal static class WorkloadPorts
{
    /// <summary>The ports that are forwarded to a task of an older revision; the first entry for a port wins.</summary>
    public static ImmutableArray<PortConfig> Of(StateSnapshot state, ServiceTask task, Service service)
    {
        if (!WorkloadUpdates.AppliesTo(service.Spec))
            return state.SpecOf(task).Endpoint?.Ports ?? [];
        // An update may change the image and its target port together, so old tasks keep the old ports until it ends.
        if (service.UpdateStatus is { From: { } oldRevision } update && (update.IsInProgress || update.IsPaused)
            && state.Revision(service.Id, oldRevision)?.Spec.Endpoint is { } endpoint)
            return endpoint.Ports.AddRange(service.IngressPorts);
        return service.IngressPorts;
    }

    /// <summary>Whether any revision published a port. Open connections need routes even if the port moves.</summary>
    public static bool MayHaveConnections(StateSnapshot state, Service? service) =>
        service is not null && WorkloadUpdates.AppliesTo(service.Spec) && state.RevisionsOf(service.Id).Any(
            revision => revision.Spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true);

    /// <summary>Omits the IPv6 addresses that a task lacks because it started before any port was published.</summary>
    public static ImmutableArray<NetworkAddress> ReachableAddresses(
        StateSnapshot state, ServiceTask task, Service? service, ImmutableArray<NetworkAddress> addresses)
    {
        if (service is not { IngressPorts.IsEmpty: false } || !WorkloadUpdates.AppliesTo(service.Spec)
            || state.SpecOf(task).Endpoint is { Ports.IsEmpty: false })
            return addresses;
        return
        [
            .. addresses.Select(address =>
                state.Network(address.Network) is { Spec.Ipv6: true } ? address : address with { Address6 = "" }),
        ];
    }
}
