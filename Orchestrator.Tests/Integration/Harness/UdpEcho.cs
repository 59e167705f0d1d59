using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Replies to each datagram from a task's network with its name, the source address and the size.</summary>
internal sealed class UdpEcho : IAsyncDisposable
{
    private readonly string _name;
    private readonly Socket _socket;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _run;

    private UdpEcho(string name, Socket socket)
    {
        (_name, _socket) = (name, socket);
        _run = Task.Run(() => RunAsync(_stop.Token));
    }

    public static UdpEcho Start(string name, NetworkSpace space, int port)
    {
        var socket = space.Udp(AddressFamily.InterNetworkV6);
        socket.DualMode = true;
        socket.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
        return new UdpEcho(name, socket);
    }

    /// <summary>Sends a datagram and retries if the response times out.</summary>
    /// <returns>null if no response arrived</returns>
    public static async Task<string?> AskAsync(Socket from, IPEndPoint target, TimeSpan each, int times = 1)
    {
        var buffer = new byte[2048];
        for (var i = 0; i < times; i++)
        {
            using var limit = new CancellationTokenSource(each);
            try
            {
                await from.SendToAsync(new byte[5], SocketFlags.None, target, limit.Token);
                var answer = await from.ReceiveFromAsync(buffer, SocketFlags.None, target, limit.Token);
                return Encoding.UTF8.GetString(buffer, 0, answer.ReceivedBytes);
            }
            catch (Exception exception) when (exception is OperationCanceledException or SocketException)
            {
                continue; // lost or refused: retry
            }
        }
        return null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _socket.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync(CancellationToken ct)
    {
        var buffer = new byte[2048];
        while (true)
        {
            var received = await _socket.ReceiveFromAsync(buffer, SocketFlags.None, new IPEndPoint(IPAddress.IPv6Any, 0), ct);
            var address = ((IPEndPoint)received.RemoteEndPoint).Address;
            var source = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
            var answer = Encoding.UTF8.GetBytes($"{_name} answers {source}: {received.ReceivedBytes} bytes");
            await _socket.SendToAsync(answer, SocketFlags.None, received.RemoteEndPoint, ct);
        }
    }
}
