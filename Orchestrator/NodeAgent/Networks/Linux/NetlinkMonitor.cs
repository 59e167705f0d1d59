using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>Counts the kernel's change notifications in a network namespace. Needs no thread or timer.</summary>
internal sealed class NetlinkMonitor : IDisposable
{
    // From linux/netlink.h, linux/rtnetlink.h and linux/netfilter/nfnetlink.h.
    private const ushort Family = 16;
    private const int RouteProtocol = 0, NetfilterProtocol = 12;
    private const int Links = 1, Addresses4 = 5, Routes4 = 7, Rules4 = 8, Sysctls4 = 24;
    private const int Addresses6 = 9, Routes6 = 11, Rules6 = 19, Sysctls6 = 25;
    private const int Tables = 7;

    /// <summary>Bounds a call on a host whose routes change all the time.</summary>
    private const int MaxMessages = 4096;

    private readonly SafeSocketHandle? _socket;

    private NetlinkMonitor(string netns, int protocol, params int[] groups)
    {
        byte[] address =
        [
            .. BitConverter.GetBytes(Family), .. new byte[6], // padding and port id
            .. BitConverter.GetBytes(groups.Sum(group => 1 << (group - 1))),
        ];
        try
        {
            var socket = NamespaceThread.OpenNetlinkSocket(netns, protocol);
            if (LibC.bind(socket, address, address.Length) == 0)
                _socket = socket;
            else
                socket.Dispose();
        }
        catch (NetworkException)
        {
            // The count is then always unknown, so callers poll.
        }
    }

    /// <summary>Links, addresses, routes, routing rules, and the sysctls for forwarding and reverse paths.</summary>
    /// <param name="netns">the path of the network namespace; empty for the current one</param>
    public static NetlinkMonitor ForRouting(string netns) => new(
        netns, RouteProtocol, Links, Addresses4, Routes4, Rules4, Sysctls4, Addresses6, Routes6, Rules6, Sysctls6);

    public static NetlinkMonitor ForNftables(string netns) => new(netns, NetfilterProtocol, Tables);

    /// <returns>the number of notifications since the last call; null if some may be missing</returns>
    public int? Drain()
    {
        int? count = 0;
        Span<byte> discarded = stackalloc byte[1];
        for (var read = 0; _socket is not null && read < MaxMessages; read++)
        {
            if (LibC.recv(_socket, discarded, discarded.Length, LibC.MSG_DONTWAIT) >= 0)
                count++;
            else if (Errno.Last == Errno.EAGAIN)
                return count;
            else
                count = null; // the queue has overflowed
        }
        return null;
    }

    public void Dispose() => _socket?.Dispose();
}
