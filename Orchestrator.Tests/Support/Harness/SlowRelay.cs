using System.Net;
using System.Net.Sockets;

namespace Orchestrator.Tests.Support.Harness;

/// <summary>Stands for an overloaded server: the kernel accepts connections, but the first gets no response for a while.</summary>
internal sealed class SlowRelay : IAsyncDisposable
{
    /// <summary>Longer than the time that a host has to accept a connection.</summary>
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(9);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    /// <param name="server"><c>ip:port</c></param>
    public SlowRelay(string server)
    {
        _listener.Start();
        _accepting = AcceptAsync(IPEndPoint.Parse(server));
    }

    public string Address => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(IPEndPoint server)
    {
        await Task.Delay(Stall, TimeProvider.System, _stop.Token);
        List<Task> relays = [];
        try
        {
            while (true)
                relays.Add(RelayAsync(await _listener.AcceptTcpClientAsync(_stop.Token), server));
        }
        finally
        {
            await Task.WhenAll(relays).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RelayAsync(TcpClient client, IPEndPoint server)
    {
        using (client)
        {
            using var upstream = new TcpClient();
            await upstream.ConnectAsync(server, _stop.Token);
            var (one, other) = (client.GetStream(), upstream.GetStream());
            await Task.WhenAny(one.CopyToAsync(other, _stop.Token), other.CopyToAsync(one, _stop.Token));
        }
    }
}
