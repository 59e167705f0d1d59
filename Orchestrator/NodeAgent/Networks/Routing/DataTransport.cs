using System.Net;
using System.Text;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Chooses the transport between two nodes: VXLAN over WireGuard if both have a key, otherwise plain VXLAN.
/// Firewalls must allow the cluster's data port in either case. A node with a key runs WireGuard on that port, and
/// VXLAN on the next port. Only nodes without a key send unencrypted traffic to that VXLAN port.</summary>
internal static class DataTransport
{
    /// <summary>WireGuard's overhead in bytes, with IPv6 outer addresses.</summary>
    internal const int Overhead = 80;

    internal static bool Encrypts(NetworkView view) => view.Nodes.TryGetValue(view.Self, out var self) && HasKey(self);

    /// <summary>This node's VXLAN port.</summary>
    internal static int PortOf(NetworkView view) => Encrypts(view) ? view.DataPort + 1 : view.DataPort;

    /// <summary>The VXLAN endpoint at which this node reaches another.</summary>
    internal static DataEndpoint EndpointOf(RoutedNode node, IPAddress address, NetworkView view)
    {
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
