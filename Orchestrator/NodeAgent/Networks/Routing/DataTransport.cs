using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Chooses the transport between two nodes: VXLAN over WireGuard if both have a key, otherwise plain VXLAN if
/// both allow it, and otherwise none. Firewalls must allow the cluster's data port in either case. A node with a key
/// runs WireGuard on that port, and VXLAN on the next port. Only nodes without a key send unencrypted traffic to that
/// VXLAN port.</summary>
internal static class DataTransport
{
    /// <summary>WireGuard's overhead in bytes, with IPv6 outer addresses.</summary>
    internal const int Overhead = 80;

    private const int DiscardPort = 9;

    internal static bool Encrypts(NetworkView view) => view.Nodes.TryGetValue(view.Self, out var self) && HasKey(self);

    /// <summary>This node's VXLAN port.</summary>
    internal static int PortOf(NetworkView view) => Encrypts(view) ? view.DataPort + 1 : view.DataPort;

    /// <summary>Whether this node has no transport to the other.</summary>
    internal static bool IsCutOff(RoutedNode node, NetworkView view) => NeedsPlainTraffic(node, view)
        && (node.AllowsPlainOverlay == false || view.Nodes.GetValueOrDefault(view.Self)?.AllowsPlainOverlay == false);

    /// <summary>The nodes with which this node exchanges unencrypted traffic.</summary>
    internal static IEnumerable<RoutedNode> PlainPeers(NetworkView view) =>
        view.Nodes.Values.Where(node => NeedsPlainTraffic(node, view) && !IsCutOff(node, view));

    /// <summary>The VXLAN endpoint at which this node reaches another. Frames for a node that is cut off stay in this
    /// host. Without an endpoint, the kernel would keep the earlier one.</summary>
    internal static DataEndpoint EndpointOf(RoutedNode node, IPAddress address, NetworkView view)
    {
        if (IsCutOff(node, view))
            return new DataEndpoint(
                address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback,
                DiscardPort);
        if (!HasKey(node))
            return new DataEndpoint(address, view.DataPort);
        var target = Encrypts(view) ? TunnelAddresses.OnHost(node.Number, address.AddressFamily) : address;
        return new DataEndpoint(target, view.DataPort + 1);
    }

    /// <summary>The input of <c>wg syncconf</c>. It contains the private key, which is a secret.</summary>
    internal static string Configuration(NetworkView view, string privateKey)
    {
        var text = new StringBuilder($"[Interface]\nPrivateKey = {privateKey}\nListenPort = {view.DataPort}\n");
        foreach (var (node, address) in Peers(view))
            text.Append($"[Peer]\nPublicKey = {node.PublicKey}\nEndpoint = {new IPEndPoint(address, view.DataPort)}\n")
                .Append($"AllowedIPs = {address}, {TunnelAddresses.OnWire(node.Number, address.AddressFamily)}, ")
                .Append($"{TunnelAddresses.OnHost(node.Number, address.AddressFamily)}\n");
        return text.ToString();
    }

    private static bool NeedsPlainTraffic(RoutedNode node, NetworkView view) =>
        node.Number != view.Self && !(HasKey(node) && Encrypts(view));

    private static IEnumerable<(RoutedNode Node, IPAddress Address)> Peers(NetworkView view)
    {
        foreach (var node in view.Nodes.Values.Where(node => node.Number != view.Self && HasKey(node)))
            if (IPAddress.TryParse(node.Address, out var address))
                yield return (node, address);
    }

    /// <summary>Requires 32 bytes in base64. Any other text from a node must not reach the configuration.</summary>
    private static bool HasKey(RoutedNode node)
    {
        Span<byte> key = stackalloc byte[33];
        return node.PublicKey.Length == 44 && Convert.TryFromBase64String(node.PublicKey, key, out var length)
            && length == 32;
    }
}

internal sealed record DataEndpoint(IPAddress Address, int Port);
