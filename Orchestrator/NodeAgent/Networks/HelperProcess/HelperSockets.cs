using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The sockets that the helper serves.</summary>
internal static class HelperSockets
{
    /// <summary>In the router: whatever name server of theirs tasks ask, its rules lead here.</summary>
    internal static readonly IPEndPoint Names = new(new IPAddress([169, 254, 77, 53]), 53);

    private const int SocketLevel = 1;
    private const int ReusePort = 15;

    /// <summary>Opens one for names in the router's network namespace.</summary>
    /// <exception cref="NetworkException">it cannot be had there</exception>
    internal static Socket OpenNames(string router, SocketType type)
    {
        var socket = NamespaceThread.OpenSocket(router, type);
        try
        {
            // The helper that takes this one's place is there before this one goes.
            socket.SetRawSocketOption(SocketLevel, ReusePort, BitConverter.GetBytes(1));
            socket.Bind(Names);
            if (type == SocketType.Stream)
                socket.Listen();
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new NetworkException($"cannot serve DNS at {Names} in {router}: {e.Message}", e);
        }
    }

    /// <summary>Takes the path over from whoever listens there: it is never without one.</summary>
    internal static Socket OpenPlugin(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var beside = $"{path}.{Environment.ProcessId}";
        File.Delete(beside);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(beside));
        File.SetUnixFileMode(beside, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        socket.Listen();
        File.Move(beside, path, overwrite: true);
        return socket;
    }
}
