using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>A name server that has one IPv4 address for every name, and no other records.</summary>
internal sealed class NameServer : IAsyncDisposable
{
    private const int HeaderLength = 12;
    private const int AddressType = 1;

    private readonly Socket _socket;
    private readonly byte[] _address;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _run;

    private NameServer(Socket socket, IPAddress address)
    {
        (_socket, _address) = (socket, address.GetAddressBytes());
        _run = Task.Run(() => RunAsync(_stop.Token));
    }

    /// <summary>Each response is delayed until this callback completes.</summary>
    public Func<Task> BeforeAnswer { get; set; } = () => Task.CompletedTask;

    /// <param name="socket">already bound</param>
    public static NameServer Start(Socket socket, string answer) => new(socket, IPAddress.Parse(answer));

    public static NameServer Start(NetworkSpace space, string address, string answer)
    {
        var socket = space.Udp();
        socket.Bind(new IPEndPoint(IPAddress.Parse(address), 53));
        return new NameServer(socket, IPAddress.Parse(answer));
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
        var buffer = new byte[512];
        while (true)
        {
            var input = await _socket.ReceiveFromAsync(buffer, SocketFlags.None, new IPEndPoint(IPAddress.Any, 0), ct);
            await BeforeAnswer();
            await _socket.SendToAsync(Answer(buffer.AsSpan(0, input.ReceivedBytes)), SocketFlags.None, input.RemoteEndPoint, ct);
        }
    }

    private byte[] Answer(ReadOnlySpan<byte> query)
    {
        var end = HeaderLength;
        while (query[end] != 0)
            end += query[end] + 1;
        end += 5; // the last label, type and class
        var isAddress = query[end - 3] == AddressType;
        byte[] header =
        [
            query[0], query[1], 0x81, 0x80, 0, 1, 0, (byte)(isAddress ? 1 : 0), 0, 0, 0, 0,
        ];
        byte[] record = isAddress ? [0xc0, HeaderLength, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, .. _address] : [];
        return [.. header, .. query[HeaderLength..end], .. record];
    }
}
