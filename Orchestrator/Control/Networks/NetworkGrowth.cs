namespace Orchestrator.Control.Networks;

/// <summary>Adds subnets to networks that run short of addresses. Existing addresses never change. Pure.</summary>
public static class NetworkGrowth
{
    /// <summary>Below 100, so that nodes usually know a subnet before its first address is used.</summary>
    private const int ThresholdPercent = 75;

    public static bool IsDue(StateSnapshot state, SwarmNetwork network) =>
        IsAutomatic(network) && IsNearlyFull(state, network);

    /// <summary>Adds a subnet to each of the networks that is due and can grow, to double its addresses.</summary>
    public static ImmutableArray<Change> Of(StateSnapshot state, ImmutableArray<SwarmNetwork> networks)
    {
        SwarmNetwork[] due = [.. networks.Where(network => IsDue(state, network))];
        if (due.Length == 0 || OutdatedNodeOf(state) is not null || state.Cluster is not { } cluster)
            return [];
        var free = new FreeSubnets(state, cluster.Spec, state.Nodes.Values);
        ImmutableArray<Change> changes =
        [
            .. from network in due
               let prefixLength = 31 - (int)UInt128.Log2(AddressSpace.Of(network).Count) // 254 addresses give /24
               let subnet = free.Take(prefixLength)
               where subnet is not null
               select Change.Update(network with { ExtraSubnets = network.ExtraSubnets.Add($"{subnet}") }),
        ];

        // Every transaction that takes a subnet writes the cluster's row, so two cannot take the same one.
        return changes.IsEmpty ? [] : changes.Add(Change.Update(cluster));
    }

    public static string RemedyFor(StateSnapshot state, SwarmNetwork network)
    {
        if (!IsAutomatic(network))
            return "use a network with a larger --subnet, or one without --subnet, which grows";
        return OutdatedNodeOf(state) is { } outdated
            ? $"upgrade swarmnet on node {outdated.Description.Hostname}, so that the network can grow"
            : "remove unused networks (swarmnet network prune): the network grows while the address pools have space";
    }

    /// <summary>Counts the IPv4 addresses in use. Each has a key with dots in the store's unique index.</summary>
    public static int UsedOn(StateSnapshot state, SwarmNetwork network)
    {
        var prefix = IndexKey.OnNetwork(network.Id);
        return state.IndexEntries.StartingWith(prefix).Count(entry => entry.Key.AsSpan(prefix.Length).Contains('.'));
    }

    /// <summary>The subnet was allocated from the cluster's address pools, not given with <c>--subnet</c>.</summary>
    private static bool IsAutomatic(SwarmNetwork network) => network.Subnet.Length > 0
        && !network.Spec.Pools.Any(pool => AddressBlock.TryParse(pool.Subnet, out var stated, out _) && !stated.IsIpv6);

    /// <summary>Such a node might send the traffic for an extra subnet out of the cluster.</summary>
    private static Node? OutdatedNodeOf(StateSnapshot state) =>
        state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, IsOutdated: true });

    private static bool IsNearlyFull(StateSnapshot state, SwarmNetwork network) =>
        UsedOn(state, network) * 100L >= (long)AddressSpace.Of(network).Count * ThresholdPercent;
}
