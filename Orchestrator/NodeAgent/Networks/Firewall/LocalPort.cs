using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <param name="Address">null for all addresses</param>
internal readonly record struct LocalPortKey(PortProtocol Protocol, IPAddress? Address, uint Number)
{
    public override string ToString() => Address is null
        ? $"{ProtocolName.Of(Protocol)}/{Number}"
        : $"{ProtocolName.Of(Protocol)}/{new IPEndPoint(Address, (int)Number)}";
}

/// <summary>A host-mode published port of a local task. The host forwards it (DNAT) to an address of the router, which
/// is the network namespace of the overlay networks. The router then forwards it to the task.</summary>
/// <param name="RouterIps">the DNAT targets in the router: one for a port on one host address, and otherwise one for
/// IPv4 and one for IPv6</param>
internal sealed record LocalPort(LocalPortKey Key, ImmutableArray<IPAddress> RouterIps, uint Target)
{
    /// <summary>The task's addresses. The first of each family is used.</summary>
    internal required ImmutableArray<IPAddress> Addresses { get; init; }

    /// <returns>each router address as <c>Entry</c>, with the task address that it forwards to</returns>
    internal IEnumerable<(IPAddress Entry, IPAddress Target)> Mappings()
    {
        foreach (var routerIp in RouterIps)
            if (Addresses.FirstOrDefault(address => address.AddressFamily == routerIp.AddressFamily) is { } target)
                yield return (routerIp, target);
    }
}

/// <param name="RouterIpByHostIp">DNAT overwrites the destination, so each host address needs its own router address
/// for the router to tell them apart</param>
/// <param name="Unmapped">the ports for which no router address was left</param>
internal sealed record LocalPortPlan(
    ImmutableArray<LocalPort> Ports,
    ImmutableDictionary<IPAddress, IPAddress> RouterIpByHostIp,
    ImmutableArray<LocalPortKey> Unmapped)
{
    internal static LocalPortPlan Empty { get; } = new([], ImmutableDictionary<IPAddress, IPAddress>.Empty, []);

    /// <param name="tasks">if several request the same port, the first one gets it</param>
    internal LocalPortPlan Next(ImmutableArray<PublishedTask> tasks)
    {
        var desired = tasks.SelectMany(task => task.Ports, (task, port) => (Task: task, Port: port))
            .Where(pair => pair.Port is { Mode: PublishMode.Host, Published: > 0 })
            .DistinctBy(pair => KeyOf(pair.Port)).ToArray();
        var routerIpByHostIp = AssignRouterIps([.. desired.Select(pair => AddressOf(pair.Port)).OfType<IPAddress>()]);
        var byHasRouterIp = desired
            .ToLookup(pair => AddressOf(pair.Port) is not { } address || routerIpByHostIp.ContainsKey(address));
        return new LocalPortPlan(
            [.. byHasRouterIp[true].Select(pair => Create(pair.Task, pair.Port, routerIpByHostIp))], routerIpByHostIp,
            [.. byHasRouterIp[false].Select(pair => KeyOf(pair.Port))]);
    }

    private static LocalPort Create(
        PublishedTask task, PortConfig port, ImmutableDictionary<IPAddress, IPAddress> routerIpByHostIp)
    {
        var key = KeyOf(port);
        ImmutableArray<IPAddress> routerIps = key.Address is { } address
            ? [routerIpByHostIp[address]]
            : [IPAddress.Parse(OverlayAddresses.Router4), IPAddress.Parse(OverlayAddresses.Router6)];
        return new LocalPort(key, routerIps, port.Target) { Addresses = [.. task.Addresses.Ips()] };
    }

    /// <summary>Assigns each host address a router address from a pool. Assignments are kept, as connections may use
    /// them. The search for a free one starts at a hash, so that a restart usually gives the same result.</summary>
    private ImmutableDictionary<IPAddress, IPAddress> AssignRouterIps(HashSet<IPAddress> addresses)
    {
        var routerIpByHostIp =
            RouterIpByHostIp.RemoveRange(RouterIpByHostIp.Keys.Where(address => !addresses.Contains(address)));
        var taken = routerIpByHostIp.Values.ToHashSet();
        foreach (var address in addresses.Where(address => !routerIpByHostIp.ContainsKey(address))
            .OrderBy(address => $"{address}", StringComparer.Ordinal))
        {
            const int PoolSize = OverlayAddresses.MaxDnatTargets;
            var free = Enumerable.Range((int)(StableHash.Of($"{address}") % PoolSize), PoolSize)
                .Select(index => OverlayAddresses.DnatTarget(index % PoolSize, address.AddressFamily))
                .FirstOrDefault(taken.Add);
            if (free is not null)
                routerIpByHostIp = routerIpByHostIp.Add(address, free);
        }
        return routerIpByHostIp;
    }

    internal static LocalPortKey KeyOf(PortConfig port) => new(port.Protocol, AddressOf(port), port.Published);

    /// <returns>null: all addresses</returns>
    private static IPAddress? AddressOf(PortConfig port) =>
        IPAddress.TryParse(port.HostIp, out var address) && !address.IsWildcard() ? address : null;
}
