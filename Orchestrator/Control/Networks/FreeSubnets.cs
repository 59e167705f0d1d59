namespace Orchestrator.Control.Networks;

/// <summary>Allocates IPv4 subnets that overlap no network and, if possible, no route of any node. Pure.</summary>
public sealed class FreeSubnets(StateSnapshot state, ClusterSpec spec, IEnumerable<Node> nodes)
{
    /// <summary>Used when every free subnet of the default pool overlaps a route of some host.</summary>
    private static readonly ImmutableArray<AddressBlock> SparePools =
        [AddressBlock.Parse("172.16.0.0/12"), AddressBlock.Parse("192.168.0.0/16")];

    private readonly ImmutableArray<AddressBlock> _pools = [.. PoolsOf(spec).Select(AddressBlock.Parse)];
    private readonly AddressBlock[] _routes = [.. nodes.SelectMany(RoutesOf).Distinct()];
    private readonly List<AddressBlock> _taken = [.. state.Networks.Values.SelectMany(Subnets.Of)];

    public static ImmutableArray<string> PoolsOf(ClusterSpec spec) =>
        spec.AddressPools.IsEmpty ? Defaults.UnstoredAddressPools : spec.AddressPools;

    /// <summary>The node's IPv4 routes and addresses.</summary>
    public static IEnumerable<AddressBlock> RoutesOf(Node node)
    {
        var networking = node.Description.Networking;
        string[] texts = [.. networking?.Routes ?? [], $"{node.Status.Address}/32", $"{networking?.DataAddress}/32"];
        foreach (var text in texts)
            if (AddressBlock.TryParse(text, out var route, out _) && !route.IsIpv6)
                yield return route;
    }

    /// <summary>Takes the first free subnet. If every one overlaps a route, the widest routes are disregarded first:
    /// they are the least likely to have a host at any given address.</summary>
    /// <param name="prefix">the preferred prefix length; smaller subnets are tried down to SubnetSize</param>
    /// <returns>null when the pools are exhausted</returns>
    public AddressBlock? Take(int prefix)
    {
        if (Find(_pools, prefix, []) is not { } fallback) // disregards all routes
            return null;
        var pools = spec.HasDefaultPools || spec.AddressPools.IsEmpty ? _pools.AddRange(SparePools) : _pools;
        // Each attempt avoids only the routes with at least this prefix length, and so fewer than the one before.
        var attempts = _routes.Select(route => route.Prefix).Distinct().Order()
            .Select(minPrefix => Find(pools, prefix, _routes.Where(route => route.Prefix >= minPrefix)));
        var subnet = attempts.FirstOrDefault(found => found is not null) ?? fallback;
        _taken.Add(subnet);
        return subnet;
    }

    /// <summary>First fit: tries ever smaller subnets, and in each pool skips past the blocks that overlap.</summary>
    private AddressBlock? Find(ImmutableArray<AddressBlock> pools, int prefix, IEnumerable<AddressBlock> routes)
    {
        var avoided = _taken.Concat(routes).OrderBy(block => block.First).ToArray();
        for (var length = Math.Min(prefix, spec.SubnetSize); length <= spec.SubnetSize; length++)
            foreach (var pool in pools)
            {
                var next = AddressBlock.Of(pool.First, length, isIpv6: false);
                foreach (var other in avoided)
                    if (other.Overlaps(next))
                        next = AddressBlock.Of(UInt128.Max(other.Last, next.Last) + 1, length, isIpv6: false);
                if (pool.Contains(next))
                    return next;
            }
        return null;
    }
}
