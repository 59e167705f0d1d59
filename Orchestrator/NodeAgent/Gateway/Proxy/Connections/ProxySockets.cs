using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

internal static class ProxySockets
{
    private const int IpLevel = 0;
    private const int Ipv6Level = 41;
    private const int Transparent = 19;
    private const int Transparent6 = 75;
    private const int BindAddressNoPort = 24;
    private const int OriginalDestinationOption = 80;

    private static readonly byte[] Enabled = BitConverter.GetBytes(1);

    /// <summary>The next proxy binds the same address while this one drains.</summary>
    public static Socket Bind(ProxyListener listener)
    {
        var socket = new Socket(listener.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        var isIpv6 = socket.AddressFamily == AddressFamily.InterNetworkV6;
        if (listener.Address.Address.Equals(IPAddress.IPv6Any))
            socket.DualMode = true;
        socket.SetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_REUSEPORT, Enabled);
        EnableKeepAlive(socket); // accepted sockets inherit it
        if (listener.Kind == ListenerKind.Mesh && Environment.IsPrivilegedProcess)
            socket.SetRawSocketOption(isIpv6 ? Ipv6Level : IpLevel, isIpv6 ? Transparent6 : Transparent, Enabled);
        socket.Bind(listener.Address);
        return socket;
    }

    /// <param name="source">ignored unless it is of the task's address family</param>
    public static async ValueTask<Stream> ConnectAsync(IPEndPoint task, IPAddress? source, CancellationToken ct)
    {
        var socket = new Socket(task.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            EnableKeepAlive(socket);
            if (source?.AddressFamily == task.AddressFamily)
            {
                // Otherwise all tasks together would share one range of source ports.
                socket.SetRawSocketOption(IpLevel, BindAddressNoPort, Enabled);
                socket.Bind(new IPEndPoint(source, 0));
            }
            await socket.ConnectAsync(task, ct);
            return new TaskConnection(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <returns>the address before destination NAT, or <paramref name="local"/> if there was none</returns>
    public static IPEndPoint OriginalDestination(Socket socket, IPEndPoint local)
    {
        var address = ClientAddress.Unmap(local.Address);
        var isIpv6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        Span<byte> name = stackalloc byte[isIpv6 ? 28 : 16]; // sockaddr_in6 or sockaddr_in
        try
        {
            socket.GetRawSocketOption(isIpv6 ? Ipv6Level : IpLevel, OriginalDestinationOption, name);
            return new IPEndPoint(
                new IPAddress(isIpv6 ? name[8..24] : name[4..8]), BinaryPrimitives.ReadUInt16BigEndian(name[2..]));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return new IPEndPoint(address, local.Port);
        }
    }

    /// <summary>Streams have no idle limit, so only probes find a peer that has vanished: within 90 s.</summary>
    private static void EnableKeepAlive(Socket socket)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 30);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 15);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 4);
    }
}
