using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Core.Primitives;

public static class SocketCalls
{
    public static bool IsWildcard(this IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    public static Task ConnectOrDisposeAsync(this Socket socket, EndPoint target, CancellationToken ct) =>
        DisposeOnFailureAsync(socket, () => socket.ConnectAsync(target, ct));

    /// <summary>Connects to the first of the addresses that accepts.</summary>
    public static async Task<Socket> ConnectTcpAsync(IPAddress[] addresses, int port, CancellationToken ct)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await DisposeOnFailureAsync(socket, () => socket.ConnectAsync(addresses, port, ct));
        return socket;
    }

    public static async ValueTask<Stream> ConnectUnixAsync(string path, CancellationToken ct)
    {
        var target = new UnixDomainSocketEndPoint(path);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectOrDisposeAsync(target, ct);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Listens at the temporary path, for the owner only, and then renames the socket to its path.</summary>
    public static Socket ListenUnix(string path, string temporary)
    {
        File.Delete(temporary);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(temporary));
        File.SetUnixFileMode(temporary, DurableFile.OwnerOnly);
        socket.Listen();
        File.Move(temporary, path, overwrite: true);
        return socket;
    }

    private static async Task DisposeOnFailureAsync(Socket socket, Func<ValueTask> connect)
    {
        try
        {
            await connect();
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
