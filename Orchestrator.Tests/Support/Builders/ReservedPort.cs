using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>TCP ports for servers that restart, or that must know their port before they start.</summary>
/// <remarks>A socket that does not listen holds each port until the test process ends, so the kernel never selects it
/// for another socket. A server can still bind it by number, because .NET, like most servers, sets SO_REUSEADDR.
/// </remarks>
internal static class ReservedPort
{
    private static readonly ConcurrentBag<Socket> Reservations = [];

    public static int Next()
    {
        var socket = Bind(port: 0);
        Reservations.Add(socket);
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    public static int[] Next(int count) => [.. Enumerable.Range(0, count).Select(_ => Next())];

    /// <summary>A closed listener lives on in a child process that is being started, until its exec.</summary>
    public static Task UntilClosedAsync(int port) => Eventually.True($"no listener on port {port}", () =>
    {
        try
        {
            Bind(port).Dispose();
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    });

    private static Socket Bind(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Any, port));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
