using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// A node has two addresses for VXLAN over WireGuard. Inside the tunnel, packets have the wire address (169.254/16 in
/// IPv4), which nodes of every swarmnet version expect. The host must not route that range, because cloud providers use
/// it for services such as disks and package mirrors. So the host's routes and firewall see only the host address
/// (0.254/16), and stateless rules translate between the two at the tunnel device.
/// </summary>
/// <remarks>Both must have the same Internet checksum: nftables cannot correct the outer UDP checksum of a packet whose
/// inner checksum is offloaded.</remarks>
internal static class TunnelAddresses
{
    internal const string Table = "inet swarmnet_tunnel";

    /// <summary>No network can use 0.0.0.0/8, but Linux routes it since 5.3.</summary>
    private static readonly IPNetwork HostRange4 = IPNetwork.Parse("0.254.0.0/16");
    private static readonly IPNetwork HostRange6 = IPNetwork.Parse("fd77:6e5c:91a3::2:0/112");

    internal static IPNetwork HostRange(AddressFamily family) =>
        family == AddressFamily.InterNetwork ? HostRange4 : HostRange6;

    /// <summary>The constants keep the sum of 16-bit words, and so the checksum, equal to that of <see cref="OnWire"/>.
    /// In IPv4, 169 moves from the first byte to the third. In IPv6, 6e5c + 91a3 = ffff, which adds nothing.</summary>
    internal static IPAddress OnHost(int node, AddressFamily family) => IPAddress.Parse(
        family == AddressFamily.InterNetwork
            ? $"0.254.{169 + (node >> 8)}.{node & 255}"
            : $"fd77:6e5c:91a3::2:{node:x}");

    internal static IPAddress OnWire(int node, AddressFamily family) => IPAddress.Parse(
        family == AddressFamily.InterNetwork ? OverlayAddresses.NextHop4(node) : $"fd77::2:{node:x}");

    /// <summary>
    /// The script for <c>nft -f</c>. A map entry depends only on the node's number and is never deleted, so no packet
    /// sees an empty map. The last rule drops packets that would leave unencrypted if the tunnel device disappeared.
    /// </summary>
    /// <param name="nodes">node numbers, including this node's</param>
    internal static string Rules(IReadOnlyCollection<int> nodes, AddressFamily family, string device)
    {
        var (ip, type) = family == AddressFamily.InterNetwork ? ("ip", "ipv4_addr") : ("ip6", "ipv6_addr");
        var toWire = string.Join(", ", nodes.Select(node => $"{OnHost(node, family)} : {OnWire(node, family)}"));
        var toHost = string.Join(", ", nodes.Select(node => $"{OnWire(node, family)} : {OnHost(node, family)}"));
        return $$"""
            add table {{Table}}
            flush table {{Table}}
            table {{Table}} {
              map wire_{{ip}} { type {{type}} : {{type}}; }
              map host_{{ip}} { type {{type}} : {{type}}; }
              chain arrive { type filter hook prerouting priority -350;
                iifname != "{{device}}" accept
                {{ip}} daddr set {{ip}} daddr map @host_{{ip}}
                {{ip}} saddr set {{ip}} saddr map @host_{{ip}}
              }
              chain leave { type filter hook postrouting priority 350;
                oifname "{{device}}" {{ip}} saddr set {{ip}} saddr map @wire_{{ip}}
                oifname "{{device}}" {{ip}} daddr set {{ip}} daddr map @wire_{{ip}} accept
                {{ip}} daddr {{HostRange(family)}} oifname != "lo" drop
              }
            }
            add element {{Table}} wire_{{ip}} { {{toWire}} }
            add element {{Table}} host_{{ip}} { {{toHost}} }

            """;
    }
}
