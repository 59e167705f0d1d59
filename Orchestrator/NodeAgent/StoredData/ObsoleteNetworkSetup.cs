using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.StoredData;

/// <summary>What version 0.3 and earlier have left in the kernel of a host that was not rebooted since. Running tasks
/// depend on it until its replacement is complete. Pure.</summary>
internal static class ObsoleteNetworkSetup
{
    /// <summary>Deletes the egress chain that <see cref="MacRewriter"/> replaces. Run it in the nft transaction that
    /// first fills <c>mac_of</c>, which the new chain needs. Until then both chains run, which is harmless.</summary>
    internal const string RemoveEgressChain = "add table netdev sn\ndelete table netdev sn\n";

    /// <summary>The inner address of the <see cref="Tunnel"/>, if it is assigned to the device.</summary>
    internal static IPAddress? FindTunnelAddress(HostDevice? tunnel, int node, AddressFamily family) =>
        tunnel?.Addresses.FirstOrDefault(TunnelAddresses.OnWire(node, family).Equals);

    /// <summary>For <c>ip -batch</c>: removes that address, and the routes to the other nodes' addresses.</summary>
    internal static string RemoveTunnelAddress(IPAddress address, string device) => $"""
        route flush dev {device} protocol boot
        addr del {address}/{address.GetAddressBytes().Length * 8} dev {device}
        """;
}
