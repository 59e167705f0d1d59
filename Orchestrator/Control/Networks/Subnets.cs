using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Control.Networks;

/// <summary>Allocates a network's number and subnets: the requested subnets, otherwise free ones. Pure.</summary>
public static class Subnets
{
    /// <summary>The minimum number of host bits: enough for a gateway, a service and a few tasks.</summary>
    private const int MinHostBits = 3;

    private const int Ipv6Prefix = 64;

    private static readonly (AddressBlock Block, string Use)[] Reserved =
    [
        (AddressBlock.Parse("0.0.0.0/8"), "unspecified addresses"),
        (AddressBlock.Parse("127.0.0.0/8"), "loopback"),
        (AddressBlock.Parse("169.254.0.0/16"), "routing between nodes"),
        (AddressBlock.Parse("224.0.0.0/3"), "multicast and broadcast"),
        (AddressBlock.Parse("::/8"), "loopback"),
        (AddressBlock.Parse("fd77::/64"), "routing between nodes"),
        (AddressBlock.Parse("fe80::/10"), "link-local addresses"),
        (AddressBlock.Parse("ff00::/8"), "multicast"),
    ];

    /// <summary>The caller must store the network's number in the cluster row in the same transaction.</summary>
    public static bool TryAllocate(
        StateSnapshot state, SwarmNetwork desired, [NotNullWhen(true)] out SwarmNetwork? network,
        [NotNullWhen(false)] out string? problem)
    {
        Invariant.Require(state.Cluster is not null, "networks belong to a cluster");
        return TryAllocate(state.AllNamespaces, state.Cluster, state.Nodes.Values, desired, out network, out problem);
    }

    /// <summary>The network's IPv4 subnets, oldest first; none if an engine assigns its addresses.</summary>
    public static IEnumerable<AddressBlock> Of(SwarmNetwork network) =>
        network.Subnet.Length == 0 ? [] : network.ExtraSubnets.Prepend(network.Subnet).Select(AddressBlock.Parse);

    /// <summary>Validates the default address pools; null if they are valid.</summary>
    /// <param name="size">the prefix length of each subnet</param>
    public static string? ProblemOfPools(ImmutableArray<string> pools, int size)
    {
        if (size is < 1 or > 32 - MinHostBits)
            return $"invalid default address pool mask length {size}: expected 1 to {32 - MinHostBits}";
        var before = new List<AddressBlock>();
        foreach (var text in pools)
        {
            if (ProblemOfBlock("default address pool", text, out var pool) is { } problem)
                return problem;
            if (pool.IsIpv6)
                return $"invalid default address pool {text}: expected an IPv4 block";
            if (pool.Prefix > size)
                return $"invalid default address pool {text}: it is smaller than a single /{size} subnet";
            if (before.Find(pool.Overlaps) is { Prefix: > 0 } other)
                return $"invalid default address pool {text}: it overlaps {other}";
            before.Add(pool);
        }
        return null;
    }

    internal static bool TryAllocate(
        StateSnapshot state, Cluster cluster, IEnumerable<Node> nodes, SwarmNetwork desired,
        [NotNullWhen(true)] out SwarmNetwork? network, [NotNullWhen(false)] out string? problem)
    {
        network = null;
        var numbered = desired with { Number = cluster.LastNetwork + 1 };
        if (desired.Spec.Driver != NetworkSpec.Overlay)
        {
            (network, problem) = (numbered, null);
            return true;
        }
        problem = ProblemOfRequestedSubnets(state, desired, out var requested);
        if (problem is not null)
            return false;
        if ((requested.Find(pool => !pool.Subnet.IsIpv6) ?? FreeSubnet(state, cluster.Spec, nodes)) is not { } pool)
        {
            problem = "could not find an available, non-overlapping IPv4 subnet: all of "
                + $"{string.Join(", ", FreeSubnets.PoolsOf(cluster.Spec))} are in use, /{cluster.Spec.SubnetSize} "
                + "each; remove unused networks (swarmnet network prune), or "
                + "choose a subnet outside the pools with --subnet";
            return false;
        }
        var pool6 = requested.Find(pool => pool.Subnet.IsIpv6) ?? FreeSubnet6(state, cluster, numbered.Number);
        if (pool6 is null)
        {
            problem = "could not find an available, non-overlapping IPv6 subnet: choose one with --subnet";
            return false;
        }
        network = numbered with
        {
            Subnet = pool.Subnet.ToString(), Gateway = pool.Subnet.TextOf(pool.Gateway),
            Subnet6 = pool6.Subnet.ToString(), Gateway6 = pool6.Subnet.TextOf(pool6.Gateway),
        };
        return true;
    }

    private static string? ProblemOfRequestedSubnets(
        StateSnapshot state, SwarmNetwork desired, out List<SubnetChoice> requested)
    {
        requested = [];
        var spec = desired.Spec;
        foreach (var pool in spec.Pools)
        {
            if (pool is { Subnet: "", Range: "", Gateway: "", Reserved.IsEmpty: true })
                continue;
            if (pool.Subnet.Length == 0)
                return $"invalid {Describe(pool)}: it requires a subnet that contains it (--subnet)";
            var gateway = (UInt128)0;
            var problem = ProblemOfBlock("subnet", pool.Subnet, out var subnet) ?? ProblemOfRange(pool, subnet)
                ?? ProblemOfGateway(pool, subnet, out gateway) ?? ProblemOfReserved(pool, subnet, gateway);
            if (problem is not null)
                return problem;
            if (subnet.IsIpv6 && !spec.Ipv6)
                return $"invalid subnet {pool.Subnet}: IPv6 is not enabled on the network (--ipv6)";
            if (requested.Find(other => other.Subnet.IsIpv6 == subnet.IsIpv6) is { } other)
                return $"invalid subnet {pool.Subnet}: a network can have only one {subnet.Family} subnet, and "
                    + $"{other.Subnet} is already specified";
            if (Overlapping(state, subnet, desired.Namespace).FirstOrDefault() is { } overlap)
                return $"invalid subnet {pool.Subnet}: it overlaps {overlap}";
            requested.Add(new SubnetChoice(subnet, gateway));
        }
        return null;
    }

    private static string Describe(AddressPool pool) => pool switch
    {
        { Gateway.Length: > 0 } => $"gateway {pool.Gateway}",
        { Range.Length: > 0 } => $"ip-range {pool.Range}",
        _ => $"auxiliary address {pool.Reserved.First().Value}",
    };

    private static string? ProblemOfBlock(string setting, string text, out AddressBlock block)
    {
        if (!AddressBlock.TryParse(text, out block, out var hasHostBits))
            return $"invalid {setting} {text}: invalid CIDR block notation, expected a block such as 10.1.0.0/24";
        if (hasHostBits)
            return $"invalid {setting} {text}: it should be {block}";
        var smallest = (block.IsIpv6 ? 128 : 32) - MinHostBits;
        if (block.Prefix > smallest)
            return $"invalid {setting} {text}: it is too small, expected /{smallest} or larger";
        foreach (var (reserved, use) in Reserved)
            if (reserved.Overlaps(block))
                return $"invalid {setting} {text}: it overlaps {reserved}, which is reserved for {use}";
        return null;
    }

    private static string? ProblemOfRange(AddressPool pool, AddressBlock subnet)
    {
        if (pool.Range.Length == 0)
            return null;
        if (!AddressBlock.TryParse(pool.Range, out var range, out var hasHostBits))
            return $"invalid ip-range {pool.Range}: invalid CIDR block notation, expected a block such as 10.1.0.0/25";
        if (range.IsIpv6 != subnet.IsIpv6)
            return $"invalid ip-range {pool.Range}: parent subnet is an {subnet.Family} block";
        if (range.Prefix < subnet.Prefix)
            return $"invalid ip-range {pool.Range}: CIDR block is bigger than its parent subnet {subnet}";
        if (hasHostBits)
            return $"invalid ip-range {pool.Range}: it should be {range}";
        if (!subnet.Contains(range))
            return $"invalid ip-range {pool.Range}: parent subnet {subnet} doesn't contain ip-range";
        return null;
    }

    private static string? ProblemOfGateway(AddressPool pool, AddressBlock subnet, out UInt128 gateway)
    {
        gateway = subnet.First + 1;
        if (pool.Gateway.Length == 0)
            return null;
        if (ProblemOfAddress(pool.Gateway, subnet, out gateway) is { } problem)
            return $"invalid gateway {pool.Gateway}: {problem}";
        if (gateway == subnet.First || gateway == subnet.Last)
            return $"invalid gateway {pool.Gateway}: the first and last addresses of {subnet} are reserved";
        return null;
    }

    private static string? ProblemOfReserved(AddressPool pool, AddressBlock subnet, UInt128 gateway)
    {
        var excluded = new List<UInt128> { gateway };
        foreach (var (name, text) in pool.Reserved)
        {
            if (ProblemOfAddress(text, subnet, out var address) is { } problem)
                return $"invalid auxiliary address {name}={text}: {problem}";
            if (address == gateway)
                return $"invalid auxiliary address {name}={text}: the gateway uses it; set another with --gateway";
            excluded.Add(address);
        }
        var range = pool.Range.Length > 0 ? AddressBlock.Parse(pool.Range) : subnet;
        return new AddressSpace(subnet, range, excluded, []).Count > 0
            ? null
            : $"invalid {(pool.Range.Length > 0 ? $"ip-range {pool.Range}" : $"subnet {pool.Subnet}")}: it leaves no "
                + "address for a task";
    }

    private static string? ProblemOfAddress(string text, AddressBlock subnet, out UInt128 address)
    {
        if (!AddressBlock.TryParseAddress(text, out address, out var isIpv6))
            return "invalid address";
        if (isIpv6 != subnet.IsIpv6)
            return $"parent subnet is an {subnet.Family} block";
        return subnet.Contains(address) ? null : $"parent subnet {subnet} doesn't contain this address";
    }

    private static IEnumerable<string> Overlapping(StateSnapshot state, AddressBlock subnet, string ns) =>
        from network in state.Networks.Values
        from other in network.ExtraSubnets.Prepend(network.Subnet).Append(network.Subnet6)
        where other.Length > 0 && AddressBlock.Parse(other).Overlaps(subnet)
        select network.IsVisibleIn(ns)
            ? $"{other} of network {network.Spec.Name}"
            : "a network of another namespace";

    private static SubnetChoice? FreeSubnet(StateSnapshot state, ClusterSpec spec, IEnumerable<Node> nodes) =>
        new FreeSubnets(state, spec, nodes).Take(spec.SubnetSize) is { } subnet
            ? new SubnetChoice(subnet, subnet.First + 1)
            : null;

    /// <summary>A unique local /64 (RFC 4193): fd, 40 bits hashed from the cluster's ID, a 16-bit subnet ID.</summary>
    private static SubnetChoice? FreeSubnet6(StateSnapshot state, Cluster cluster, int number)
    {
        AddressBlock[] taken =
        [
            .. state.Networks.Values.Where(network => network.Subnet6.Length > 0)
                .Select(network => AddressBlock.Parse(network.Subnet6)),
        ];
        var prefix = ((UInt128)0xfd << 120) | ((UInt128)(StableHash.Of(cluster.Id.Value) >> 24) << 80);
        for (var attempts = 0; attempts <= ushort.MaxValue; attempts++)
        {
            var subnet = AddressBlock.Of(
                prefix | ((UInt128)(ushort)(number + attempts) << 64), Ipv6Prefix, isIpv6: true);
            if (!taken.Any(subnet.Overlaps))
                return new SubnetChoice(subnet, subnet.First + 1);
        }
        return null;
    }

    private sealed record SubnetChoice(AddressBlock Subnet, UInt128 Gateway);
}
