using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Clients reach a task on host 2 through host 1, on every path, and then only wait.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
internal sealed class ConnectionResetTests
{
    private readonly Dictionary<string, Socket> _clients = [];
    private RouterLab _lab = null!;
    private LabTask _db = null!;
    private string _router = "";

    private RoutedEndpoint Virtual => _lab.Services["db"].Endpoints[0];

    [SetUp]
    public async Task UpAsync()
    {
        _lab = await RouterLab.CreateAsync(hosts: 2);
        _lab.AddNetwork(1, RouterLab.Network);
        _lab.AddService("db", RouterLab.Network, new PortConfig { Target = 80, Published = 8080 });
        var host = _lab.Hosts[0];
        await RouterLab.RestartAsync(host, settings => settings with { ResetDelay = TimeSpan.FromHours(1) });
        var app = await _lab.StartAsync(1, "app", RouterLab.Network);
        _db = await _lab.StartAsync(2, "db", RouterLab.Network);
        _router = await _lab.RouterOfAsync(host);
        await ConnectAsync("virtual", app.Space, 80, Virtual.Address, Virtual.Address6);
        await ConnectAsync("direct", app.Space, 80, _db.Address, _db.Address6);
        await ConnectAsync("external", _lab.ClientSpace, 8080, host.Address, host.Address6);
        await ConnectAsync("host", host.Space, 8080, "127.0.0.1", "::1");
        await ConnectAsync("published", app.Space, 8080, host.Address);
        await ConnectAsync("proxy", new NetworkSpace(_router), 80, _db.Address);
    }

    [TearDown]
    public async Task DownAsync()
    {
        foreach (var socket in _clients.Values)
            socket.Dispose();
        _clients.Clear();
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task Waiting_clients_of_a_lost_task_are_reset()
    {
        using var listener = _db.Space.Tcp();
        listener.Bind(new IPEndPoint(IPAddress.Any, 81));
        listener.Listen();
        var halfClosed = _clients["half-closed"] = new NetworkSpace(_router).Tcp();
        await halfClosed.ConnectAsync(IPAddress.Parse(_db.Address), 81);
        halfClosed.Shutdown(SocketShutdown.Send);
        await RouterLab.RestartAsync(_lab.Hosts[0], settings => settings with { ResetDelay = TimeSpan.FromSeconds(1) });
        await _lab.TellAsync();

        await _lab.CutAsync(_db);
        await _lab.TellAsync(_lab.Hosts[0]);

        await AssertResetAsync(_clients.Keys);
    }

    [Test]
    public async Task A_task_that_returns_keeps_its_connections_even_if_they_are_challenged()
    {
        _lab.LocalServices.Add("db");
        await _lab.TellAsync();
        _lab.LocalServices.Clear();
        await _lab.StartAsync(1, "db", RouterLab.Network);

        var table = new Conntrack(new NetworkTools(TimeProvider.System), _router);
        foreach (var family in Conntrack.Families(hasIpv6: true))
            ChallengeSegments.Send(_router, table.AwaitingServer(await table.ListAsync(family, CancellationToken.None)));

        await AssertOpenAsync(_clients.Keys);
    }

    [Test]
    public async Task A_virtual_address_that_moves_resets_only_its_own_clients_of_the_former_server()
    {
        var flows = new ClientFlows(new NetworkTools(TimeProvider.System), _router, TimeSpan.FromHours(1), TimeProvider.System);
        var servers = new Dictionary<IPAddress, IPAddress>
        {
            [IPAddress.Parse(Virtual.Address)] = IPAddress.Parse("10.0.1.99"),
            [IPAddress.Parse(Virtual.Address6)] = IPAddress.Parse(_db.Address6),
        };
        HashSet<IPAddress> none = [];

        foreach (var family in Conntrack.Families(hasIpv6: true))
        {
            await flows.MarkFormerPrimaryFlowsAsync(family, servers, CancellationToken.None);
            await flows.EndAsync(family, none, static _ => false, none, CancellationToken.None);
        }

        string[] moved = [$"virtual {Virtual.Address}"];
        await AssertResetAsync(moved);
        await AssertOpenAsync(_clients.Keys.Except(moved));
    }

    private async Task ConnectAsync(string path, NetworkSpace from, int port, params string[] addresses)
    {
        foreach (var address in addresses.Select(IPAddress.Parse))
        {
            var socket = _clients[$"{path} {address}"] = from.Tcp(address.AddressFamily);
            await socket.ConnectAsync(address, port).WaitAsync(Eventually.Patience);
            await AssertOpenAsync([$"{path} {address}"]);
        }
    }

    private async Task AssertOpenAsync(IEnumerable<string> names)
    {
        foreach (var name in names)
            Assert.That(await RouterLab.SayAsync(_clients[name]), Does.StartWith(_db.Row.Name), name);
    }

    private async Task AssertResetAsync(IEnumerable<string> names)
    {
        var waiting = names.Where(name => !_clients[name].Poll(0, SelectMode.SelectRead));
        await Eventually.TrueAsync(() => !waiting.Any(), "all clients are reset", () => string.Join(", ", waiting));
        foreach (var name in names)
            Assert.That(await RouterLab.SayAsync(_clients[name]), Is.EqualTo(nameof(SocketError.ConnectionReset)), name);
    }
}
