using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Probes;

/// <summary>Connects to a port of a task from within the task's network namespace.</summary>
/// <param name="Address">the address on which the task accepts connections</param>
internal sealed record ProbeDialer(int Pid, IPAddress Address)
{
    public SocketsHttpHandler CreateHandler() => new()
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        UseCookies = false,
        ConnectCallback = async (context, ct) =>
            new NetworkStream(await ConnectAsync(context.DnsEndPoint.Port, ct), ownsSocket: true),
    };

    public async Task<Socket> ConnectAsync(int port, CancellationToken ct)
    {
        var path = $"/proc/{Pid}/ns/net";
        // The daemon's own namespace is not entered, so that probes in it need no root.
        var netns = new FileInfo(path).LinkTarget == new FileInfo("/proc/self/ns/net").LinkTarget ? "" : path;
        var socket = NamespaceThread.OpenSocket(netns, SocketType.Stream);
        await socket.ConnectOrDisposeAsync(new IPEndPoint(Address, port), ct);
        return socket;
    }
}
