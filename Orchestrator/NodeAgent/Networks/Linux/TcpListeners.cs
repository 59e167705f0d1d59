using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Lists listening sockets through sock_diag.</summary>
/// <remarks><c>/proc/net/tcp</c> scans the whole host's connection table: milliseconds even if it is empty.</remarks>
internal static class TcpListeners
{
    // From linux/netlink.h, linux/sock_diag.h and linux/inet_diag.h.
    private const int SockDiag = 4, ListenState = 10;
    private const ushort Done = 3, ByFamily = 20, DumpRequest = 0x301, Ipv6OnlyAttribute = 11;
    private const byte Ipv4 = 2, Ipv6 = 10;
    private const int HeaderBytes = 16, RequestBytes = 72, SocketIdBytes = 48, DatagramBytes = 8192;
    private const int ResponseBytes = 72, AttributeHeaderBytes = 4;

    /// <param name="netns">the path of the network namespace; empty for the current one</param>
    /// <returns>null if the namespace cannot be entered, or the kernel lacks tcp_diag</returns>
    public static List<ListeningSocket>? In(string netns)
    {
        try
        {
            using var socket = NamespaceThread.OpenNetlink(netns, SockDiag);
            var found = new List<ListeningSocket>();
            return TryDump(socket, Ipv4, found) && TryDump(socket, Ipv6, found) ? found : null;
        }
        catch (Exception e) when (e is NetworkException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The kernel produces each part of a dump during the read, so no read waits.</summary>
    private static bool TryDump(FileStream socket, byte family, List<ListeningSocket> found)
    {
        socket.Write(
        [
            .. BitConverter.GetBytes(RequestBytes), .. BitConverter.GetBytes(ByFamily),
            .. BitConverter.GetBytes(DumpRequest), .. new byte[8], // sequence number and port id
            family, (byte)ProtocolType.Tcp, 0, 0, .. BitConverter.GetBytes(1 << ListenState),
            .. new byte[SocketIdBytes],
        ]);
        Span<byte> buffer = stackalloc byte[DatagramBytes];
        for (int length; (length = socket.Read(buffer)) > 0;)
            for (var rest = buffer[..length]; !rest.IsEmpty; rest = rest[BitConverter.ToInt32(rest)..])
            {
                var type = BitConverter.ToUInt16(rest[4..]);
                var body = rest[HeaderBytes..BitConverter.ToInt32(rest)];
                if (type != ByFamily)
                    return type == Done && BitConverter.ToInt32(body) == 0;
                var address = new IPAddress(body.Slice(8, family == Ipv4 ? 4 : 16));
                var port = BinaryPrimitives.ReadUInt16BigEndian(body[4..]);
                found.Add(new(new(address, port), IsIpv6Only(body[ResponseBytes..])));
            }
        return false;
    }

    /// <param name="attributes">each has its length, its type and its value, and is padded to 4 bytes</param>
    private static bool IsIpv6Only(ReadOnlySpan<byte> attributes)
    {
        for (var rest = attributes; !rest.IsEmpty; rest = rest[((BitConverter.ToUInt16(rest) + 3) & ~3)..])
            if (BitConverter.ToUInt16(rest[2..]) == Ipv6OnlyAttribute)
                return rest[AttributeHeaderBytes] != 0;
        return false;
    }
}
