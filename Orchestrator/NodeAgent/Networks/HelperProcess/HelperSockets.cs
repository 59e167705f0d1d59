using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The DNS and Docker plugin sockets of the network helper, a process that outlives the daemon.</summary>
internal static class HelperSockets
{
    /// <summary>In the router, the node's network namespace for overlay traffic. Tasks' queries go here.</summary>
    internal static readonly IPEndPoint DnsAddress = new(IPAddress.Parse(OverlayAddresses.DnsAddress), 53);

    internal static Socket OpenDns(string router, SocketType type)
    {
        var socket = NamespaceThread.OpenSocket(router, type);
        try
        {
            // A replacement helper binds the port before this one exits.
            socket.SetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_REUSEPORT, BitConverter.GetBytes(1));
            socket.Bind(DnsAddress);
            if (type == SocketType.Stream)
                socket.Listen();
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new NetworkException($"cannot serve DNS at {DnsAddress} in {router}: {e.Message}", e);
        }
    }

    /// <summary>Runs until cancelled. Clients that have connected by then are still handled.</summary>
    internal static async Task AcceptAllAsync(Socket listener, Action<Socket> handle, CancellationToken ct)
    {
        try
        {
            while (true)
                handle(await listener.AcceptAsync(ct));
        }
        catch (OperationCanceledException)
        {
            while (listener.Poll(TimeSpan.Zero, SelectMode.SelectRead))
                handle(await listener.AcceptAsync(CancellationToken.None));
        }
    }

    /// <summary>Atomically replaces the socket at the path, so that there is always a listener.</summary>
    internal static Socket OpenPlugin(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        return SocketCalls.ListenUnix(path, temporary: $"{path}.{Environment.ProcessId}");
    }
}
