using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Orchestrator.Tests.Benchmarks;

/// <summary>Relays a Unix or TCP socket, and delays the data of each direction by half the round-trip time.</summary>
internal sealed class DistantSocket : IAsyncDisposable
{
    private readonly Socket _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly TimeSpan _delay;
    private readonly Task _accepting;

    public DistantSocket(string path, string server, TimeSpan roundTrip)
        : this(new UnixDomainSocketEndPoint(path), new UnixDomainSocketEndPoint(server), roundTrip)
    {
    }

    /// <summary>Both ports are on loopback.</summary>
    public DistantSocket(int port, int server, TimeSpan roundTrip)
        : this(new IPEndPoint(IPAddress.Loopback, port), new IPEndPoint(IPAddress.Loopback, server), roundTrip)
    {
    }

    private DistantSocket(EndPoint address, EndPoint server, TimeSpan roundTrip)
    {
        _delay = roundTrip / 2;
        _listener = new Socket(address.AddressFamily, SocketType.Stream, address is IPEndPoint ? ProtocolType.Tcp : default);
        _listener.Bind(address);
        _listener.Listen();
        _accepting = AcceptAsync(server);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(EndPoint server)
    {
        List<Task> relays = [];
        try
        {
            while (true)
                relays.Add(RelayAsync(await _listener.AcceptAsync(_stop.Token), server));
        }
        finally
        {
            await Task.WhenAll(relays).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RelayAsync(Socket client, EndPoint server)
    {
        using (client)
        {
            using var upstream = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
            if (server is IPEndPoint)
                client.NoDelay = upstream.NoDelay = true;
            await upstream.ConnectAsync(server, _stop.Token);
            await Task.WhenAny(CopyAsync(client, upstream), CopyAsync(upstream, client));
        }
    }

    /// <summary>Keeps reading while earlier data waits, so that the delay does not limit the bandwidth.</summary>
    private async Task CopyAsync(Socket from, Socket to)
    {
        var inFlight = Channel.CreateUnbounded<(Task Arrival, ReadOnlyMemory<byte> Data)>();
        await Task.WhenAll(ReadAsync(), WriteAsync());

        async Task ReadAsync()
        {
            var buffer = new byte[64 * 1024];
            while (await from.ReceiveAsync(buffer, _stop.Token) is > 0 and var count)
                inFlight.Writer.TryWrite(
                    (Task.Delay(_delay, TimeProvider.System, _stop.Token), buffer.AsSpan(0, count).ToArray()));
            inFlight.Writer.Complete();
        }

        async Task WriteAsync()
        {
            await foreach (var (arrival, data) in inFlight.Reader.ReadAllAsync(_stop.Token))
            {
                await arrival;
                await to.SendAsync(data, _stop.Token);
            }
        }
    }
}
