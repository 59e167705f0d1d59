using System.Net.Sockets;

namespace Orchestrator.Raft.Transport;

/// <summary>The kernel's view of a TCP connection, which does not depend on either process getting CPU time.</summary>
internal static class TcpInfo
{
    // From linux/tcp.h. The first bytes of struct tcp_info are the state, the congestion state, and the counts of
    // unanswered retransmissions and probes.
    private const int InfoOption = 11;
    private const byte Established = 1;

    /// <summary>The connection is open, and no acknowledgement is overdue.</summary>
    public static bool IsAcknowledged(Socket socket)
    {
        Span<byte> info = stackalloc byte[4];
        try
        {
            return socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, InfoOption, info) == info.Length
                && info is [Established, _, 0, 0];
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }
}
