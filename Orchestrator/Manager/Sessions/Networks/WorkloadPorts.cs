namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Port routing for the tasks of Kubernetes workloads. Their published ports come from Kubernetes Services,
/// so the ports can change without replacing the tasks.</summary>
internal static class WorkloadPorts
{
    /// <summary>The ports that are forwarded to a task of an older revision; the first entry for a port wins.</summary>
    /// <returns>null unless the service is such a workload</returns>
    public static ImmutableArray<PortConfig>? OfOldTasks(StateSnapshot state, Service service)
    {
        if (!IsKubernetesWorkload(service))
            return null;
        // An update may change the image and its target port together, so old tasks keep the old ports until it ends.
        if (service.UpdateStatus is { From: { } oldRevision } update && (update.IsInProgress || update.IsPaused)
            && state.Revision(service.Id, oldRevision)?.Spec.Endpoint is { } endpoint)
            return endpoint.Ports.AddRange(service.IngressPorts);
        return service.IngressPorts;
    }

    /// <summary>Whether any revision published a port. Open connections need routes even if the port moves.</summary>
    public static bool MayHaveConnections(StateSnapshot state, Service service) =>
        IsKubernetesWorkload(service)
        && state.RevisionsOf(service.Id).Any(revision => PortTargets.HasIngressPort(revision.Spec));

    /// <summary>Omits the IPv6 addresses that the task lacks. On a network without the IPv6 option, only a task that
    /// starts with a published port gets one. A Kubernetes Service may publish the first port later.</summary>
    public static ImmutableArray<NetworkAddress> ReachableAddresses(
        StateSnapshot state, ServiceTask task, Service? service, ImmutableArray<NetworkAddress> addresses)
    {
        var isPublishedAfterStart = service is { IngressPorts.IsEmpty: false } && IsKubernetesWorkload(service)
            && state.SpecOf(task).Endpoint is null or { Ports.IsEmpty: true };
        return isPublishedAfterStart ? [.. addresses.Select(WithoutImplicitIpv6)] : addresses;

        NetworkAddress WithoutImplicitIpv6(NetworkAddress address) =>
            state.Network(address.Network) is { Spec.Ipv6: true } ? address : address with { Address6 = "" };
    }

    private static bool IsKubernetesWorkload(Service service) => WorkloadUpdates.AppliesTo(service.Spec);
}
