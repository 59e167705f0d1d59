using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>What a task's node is told of the networks that it joins. Pure.</summary>
internal static class AssignedNetworks
{
    /// <returns>in the order of the template; before them the one that leads outside: the first that may</returns>
    public static ImmutableArray<AssignedNetwork> Of(ServiceTask task, ServiceSpec spec, StateSnapshot state)
    {
        var named = spec.Template.Networks.Where(joined => !NodeNetworks.Has(joined.Network)).ToArray();
        // It names none, and publishes ports or has a domain: the ingress network.
        var others = task.Addresses
            .Where(address => named.All(joined => joined.Network != address.Network.Value))
            .Select(address => new NetworkAttachment { Network = address.Network.Value });
        return
        [
            .. named.Concat(others)
                .Select(joined => Of(task, joined, publishes: spec.Endpoint is { Ports.IsEmpty: false }, state))
                .OfType<AssignedNetwork>()
                .OrderBy(joined => joined.Network.Internal),
        ];
    }

    /// <summary>
    /// Where nobody asked for IPv6, only clients of published ports use it: an engine takes long to give a container
    /// such an address.
    /// </summary>
    private static AssignedNetwork? Of(
        ServiceTask task, NetworkAttachment joined, bool publishes, StateSnapshot state)
    {
        if (RouteTable.RowOf(state.Network(new NetworkId(joined.Network))) is not { } network)
            return null;
        var address = task.Addresses.FirstOrDefault(known => known.Network == network.Id);
        return new AssignedNetwork
        {
            Network = network,
            Address = address?.Address ?? "",
            Address6 = address is null || (network.HidesIpv6 && !publishes) ? "" : address.Address6,
            Aliases = joined.Aliases,
            DriverOptions = joined.DriverOptions,
        };
    }
}
