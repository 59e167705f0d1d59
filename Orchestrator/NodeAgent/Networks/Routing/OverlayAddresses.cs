using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The addresses inside the routers. A router is a node's network namespace for overlay traffic. The ingress
/// node receives a request for a published port, and forwards it over VXLAN to the task's node. That node reads the
/// ingress node's number from the source MAC, and sends the replies back there.</summary>
/// <remarks>All are fixed or derived from a node's number. They are invisible to tasks and outside the host.</remarks>
internal static class OverlayAddresses
{
    /// <summary>The host's and the router's ends of the veth pair between them.</summary>
    internal const string Host4 = "169.254.77.1";
    internal const string Router4 = "169.254.77.2";
    internal const string Host6 = "fd77::1";
    internal const string Router6 = "fd77::2";

    /// <summary>Each host address with published ports is translated (DNAT) to its own address in the router.</summary>
    internal const int MaxDnatTargets = 64;
    internal const string DnatTargets4 = "169.254.77.64/26";
    internal const string DnatTargets6 = "fd77::1:0/112";

    internal const string DnsAddress = "169.254.77.53";

    /// <summary>The destination MAC of replies to the ingress node. nftables sets the real MAC on egress.</summary>
    internal const string PlaceholderMac = "02:73:6e:00:ff:ff";

    /// <summary>The VNI of the single VXLAN network that connects all routers.</summary>
    internal const int Vxlan = 29550;

    internal static bool IsDnatTarget(IPAddress address) => UplinkRange.All.Any(range => range.IsDnatTarget(address));

    /// <param name="index">an index below <see cref="MaxDnatTargets"/></param>
    internal static IPAddress DnatTarget(int index, AddressFamily family) => IPAddress.Parse(
        family == AddressFamily.InterNetwork ? $"169.254.77.{64 + index}" : $"fd77::1:{index:x}");

    /// <summary>The MAC address of a node's router, which is the source of its tasks' frames.</summary>
    internal static string Mac(int node) => $"02:73:6e:00:{node >> 8:x2}:{node & 255:x2}";

    /// <summary>The source MAC when a node forwards a request from outside the cluster to a published port.</summary>
    internal static string ClientMac(int node) => $"02:73:6e:80:{node >> 8:x2}:{node & 255:x2}";

    /// <summary>The source MAC when a node's tasks call published ports.</summary>
    internal static string CallerMac(int node) => $"02:73:6e:40:{node >> 8:x2}:{node & 255:x2}";

    /// <summary>The prefix length of <see cref="NextHop4"/>, a router's address on the VXLAN network.</summary>
    internal const int NextHopPrefix = 18;

    internal static string NextHop4(int node) => $"169.254.{node >> 8}.{node & 255}";

    internal static string NextHop6(int node) => $"fe80::{node:x}";
}
