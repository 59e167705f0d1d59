using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Makes idle TCP clients send a segment, which the router can then answer with a reset.</summary>
/// <remarks>
/// A reset needs the exact sequence number, which conntrack does not reveal. A client responds to an unexpected SYN-ACK
/// with a challenge ACK that contains it (RFC 5961). Conntrack translates a SYN-ACK without checking its window, unlike
/// other segments. A connection that still reaches its server is not affected.
/// </remarks>
internal static class ChallengeSegments
{
    private const byte TcpLength = 20;
    private const byte Tcp = (byte)ProtocolType.Tcp;
    private const byte HopLimit = 64;
    private const byte SynAck = 0x12;

    /// <param name="netns">the path of the router's network namespace</param>
    /// <param name="flows">connections of one address family</param>
    /// <exception cref="NetworkException">no raw socket is available</exception>
    internal static void Send(string netns, IReadOnlyList<Flow> flows)
    {
        if (flows.Count == 0)
            return;
        using var socket = NamespaceThread.OpenRawIp(netns, flows[0].Server.AddressFamily);
        socket.Blocking = false;
        foreach (var flow in flows)
            try
            {
                var client = flow.ReplyDestination;
                socket.SendTo(Packet(flow.ReplySource, client), new IPEndPoint(client.Address, 0));
            }
            catch (SocketException)
            {
                // The client is unreachable, or the buffer is full. The caller repeats the challenge.
            }
    }

    private static byte[] Packet(IPEndPoint server, IPEndPoint client)
    {
        byte[] addresses = [.. server.Address.GetAddressBytes(), .. client.Address.GetAddressBytes()];
        var segment = new byte[TcpLength];
        BinaryPrimitives.WriteUInt16BigEndian(segment, (ushort)server.Port);
        BinaryPrimitives.WriteUInt16BigEndian(segment.AsSpan(2), (ushort)client.Port);
        segment[12] = (TcpLength / 4) << 4;
        segment[13] = SynAck;

        // The pseudo-headers of IPv4 and IPv6 differ only in order and padding, which do not affect the sum.
        BinaryPrimitives.WriteUInt16BigEndian(
            segment.AsSpan(16), RouterPing.Checksum([.. addresses, 0, Tcp, 0, TcpLength, .. segment]));

        // The kernel fills in the length, the id and the checksum of an IPv4 header.
        return server.AddressFamily == AddressFamily.InterNetwork
            ? [0x45, 0, 0, 0, 0, 0, 0, 0, HopLimit, Tcp, 0, 0, .. addresses, .. segment]
            : [0x60, 0, 0, 0, 0, TcpLength, Tcp, HopLimit, .. addresses, .. segment];
    }
}
