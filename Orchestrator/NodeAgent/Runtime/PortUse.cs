using System.Net;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Runtime;

internal static class PortUse
{
    /// <summary>Whether two bindings would conflict if they used the same port number.</summary>
    internal static bool Overlap(PortConfig first, PortConfig other) => first.Protocol == other.Protocol
        && (first.HostIp.Length == 0 || other.HostIp.Length == 0 || first.HostIp == other.HostIp);

    internal static bool IsFree(PortConfig port)
    {
        if (port.Protocol == PortProtocol.Sctp)
            return true;
        try
        {
            using var socket = Open(port.Protocol);
            socket.Bind(new IPEndPoint(AddressOf(port), (int)port.Published));
            if (port.Protocol == PortProtocol.Tcp)
                socket.Listen(1);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    internal static Socket Open(PortProtocol protocol) => protocol == PortProtocol.Udp
        ? new Socket(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp) { DualMode = true }
        : new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = true };

    private static IPAddress AddressOf(PortConfig port) =>
        port.HostIp.Length == 0 ? IPAddress.IPv6Any : IPAddress.Parse(port.HostIp).MapToIPv6();
}
