using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Networks;

/// <summary>The networks that an update has removed from a service, but that its old tasks are still on. The service
/// keeps its names and virtual IPs there, so that those tasks stay reachable if the update fails. Pure.</summary>
public static class FormerNetworks
{
    public static IEnumerable<SwarmNetwork> Of(StateSnapshot state, Service service) =>
        state.TasksOf(service.Id).Values.Where(task => task.Status.State.HoldsResources())
            .SelectMany(task => task.Addresses).Select(address => address.Network).Distinct()
            .Where(network => IsRemoved(state, service.Spec, network))
            .Select(network => state.Network(network)!).OrderBy(network => network.Key, StringComparer.Ordinal);

    /// <summary>Those of the stored addresses that the service keeps.</summary>
    internal static ImmutableArray<NetworkAddress> KeptAddresses(
        StateSnapshot state, Service desired, ImmutableArray<NetworkAddress> stored) =>
        stored.RemoveAll(address =>
            !IsRemoved(state, desired.Spec, address.Network) || !IsNeeded(state, desired, address.Network));

    /// <summary>Releases the virtual IPs on the networks that no old task needs any more.</summary>
    /// <returns>null if there is none</returns>
    internal static Change? Release(StateSnapshot state, Service service)
    {
        if (!service.VirtualAddresses.Any(IsUnused) && !service.PrimaryAddresses.Any(IsUnused))
            return null;
        return Change.Update(service with
        {
            VirtualAddresses = service.VirtualAddresses.RemoveAll(IsUnused),
            PrimaryAddresses = service.PrimaryAddresses.RemoveAll(IsUnused),
        });

        bool IsUnused(NetworkAddress address) =>
            IsRemoved(state, service.Spec, address.Network) && !IsNeeded(state, service, address.Network);
    }

    /// <summary>No spec names the ingress network. It has no DNS names, and its virtual IPs are unused.</summary>
    private static bool IsRemoved(StateSnapshot state, ServiceSpec spec, NetworkId network) =>
        spec.Template.Networks.All(joined => joined.Network != network.Value)
        && state.Network(network) is { Spec.Ingress: false };

    /// <summary>A task is on the network, or an unfinished update may start one of the old version there.</summary>
    private static bool IsNeeded(StateSnapshot state, Service service, NetworkId network) =>
        state.TasksOf(service.Id).Values.Any(task =>
            task.Status.State.HoldsResources() && task.Addresses.Any(address => address.Network == network))
        || InUse.SpecsOf(state, service).Any(spec => !IsRemoved(state, spec, network));
}
