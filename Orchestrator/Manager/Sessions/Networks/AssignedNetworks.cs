namespace Orchestrator.Manager.Sessions.Networks;

internal static class AssignedNetworks
{
    /// <returns>in template order, with internal networks last: the first network provides external access</returns>
    public static ImmutableArray<AssignedNetwork> Of(ServiceTask task, ServiceSpec spec, StateSnapshot state)
    {
        var named = spec.Template.Networks.Where(joined => !NodeNetworks.Has(joined.Network)).ToArray();
        // The ingress network, for a service that has no networks but publishes ports or has a domain.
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

    /// <summary>The engine assigns IPv6 slowly, so a task gets it only for published ports or on request.</summary>
    private static AssignedNetwork? Of(
        ServiceTask task, NetworkAttachment joined, bool publishes, StateSnapshot state)
    {
        if (RouteTable.ToRouted(state.Network(new NetworkId(joined.Network))) is not { } network)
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
