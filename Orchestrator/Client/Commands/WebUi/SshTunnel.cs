using System.Net;
using System.Net.Sockets;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.WebUi;

/// <summary>Relays a loopback port to the web UI of the manager that an ssh address reaches.</summary>
/// <param name="remote">the web UI's URL on the manager</param>
internal sealed class SshTunnel(Invocation cli, Uri remote) : IDisposable
{
    /// <summary>A failed request selects another manager. The requests also keep the ssh login open.</summary>
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Prefers the manager's port, because a browser keeps its sign-in for each port.</summary>
    private readonly TcpListener _listener = TryListen(remote.Port) ?? TryListen(0)
        ?? throw new CliException(ExitCode.Failed, "cannot listen on 127.0.0.1");

    public Uri LocalUrl =>
        new UriBuilder(remote) { Host = "127.0.0.1", Port = ((IPEndPoint)_listener.LocalEndpoint).Port }.Uri;

    /// <exception cref="CliException">the web UI does not respond through ssh</exception>
    public async Task CheckAsync(CancellationToken ct)
    {
        using var deadline = new Deadline(CheckTimeout, cli.Context.Clock, ct);
        var cause = "the connection was closed";
        try
        {
            await using var stream = Open();
            await stream.WriteAsync("HEAD /icon.svg HTTP/1.0\r\nHost: localhost\r\n\r\n"u8.ToArray(), deadline.Token);
            if (await stream.ReadAsync(new byte[1], deadline.Token) > 0)
                return;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            cause = e is IOException ? e.Message : "no response";
        }
        throw new CliException(
            ExitCode.Unreachable, "cannot open a tunnel to the web UI", $"at {cli.Address}: {cause}",
            "Check that the ssh server allows it (AllowTcpForwarding).");
    }

    /// <summary>Runs until it is cancelled, or no manager has responded for minutes.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var accepting = AcceptAsync(lifetime.Token);
        var probing = new Poller(cli.Context.Clock, ProbeInterval, cli.Error.WriteLine).UntilAsync(async () =>
        {
            await cli.Api.GetInfoAsync(lifetime.Token);
            return false;
        }, lifetime.Token);
        try
        {
            await await Task.WhenAny(accepting, probing);
        }
        finally
        {
            await lifetime.CancelAsync();
            await Task.WhenAll(accepting, probing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose() => _listener.Dispose();

    private static TcpListener? TryListen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }

    private Stream Open() =>
        cli.Context.StartSsh(["-W", $"{remote.Host}:{remote.Port}", .. cli.Address.CurrentSsh!.Login]);

    private async Task AcceptAsync(CancellationToken ct)
    {
        List<Task> relays = [];
        try
        {
            while (true)
            {
                var browser = new NetworkStream(await _listener.AcceptSocketAsync(ct), ownsSocket: true);
                relays.RemoveAll(relay => relay.IsCompleted);
                relays.Add(RelayAsync(browser, ct));
            }
        }
        finally
        {
            await Task.WhenAll(relays).WaitAsync(CheckTimeout, cli.Context.Clock, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Either side ends the connection. A browser reconnects, so a failure needs no message.</summary>
    private async Task RelayAsync(NetworkStream browser, CancellationToken ct)
    {
        Task[] copies;
        await using (browser)
        await using (var manager = Open())
        {
            copies = [browser.CopyToAsync(manager, ct), manager.CopyToAsync(browser, ct)];
            await Task.WhenAny(copies);
        }
        await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
