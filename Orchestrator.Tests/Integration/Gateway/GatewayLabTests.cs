using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.Tests.Integration.Networks;
using static Orchestrator.Tests.Integration.Gateway.GatewayLab;

namespace Orchestrator.Tests.Integration.Gateway;

/// <summary>
/// The gateway and the mesh on real hosts. The service shop has containers on host 1, and store has processes on host 2.
/// Each has a domain and a mesh port. Tests leave both as they found them.
/// </summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class GatewayLabTests
{
    private static readonly ImmutableArray<string> Services = ["shop", "store"];

    private GatewayLab _gateway = null!;

    private Lab Lab => _gateway.Lab;

    private LabCluster Cluster => _gateway.Cluster;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _gateway = await StartAsync();
        await _gateway.RunAsync("network", "create", "--driver", "overlay", "--ipv6", "--subnet", "10.20.1.0/24", "--subnet", "fd20:1::/64", "app");
        await Task.WhenAll(Services.Select((name, at) => _gateway.CreateAsync(
            name, Hosts[at], 2, "--network", "app", "--domain", $"{name}.test", "--domain-tls", "off", "--domain-port", "8080",
            "--http-port", "8080", "--stop-grace-period", "40s", "--update-monitor", "1s")));
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_gateway is not null)
            await _gateway.DisposeAsync();
    }

    [SetUp]
    public async Task WaitUntilServedAsync()
    {
        foreach (var service in Services)
        {
            await _gateway.WaitServedAsync($"http://{service}.test/");
            await (await TaskOfAsync(Other(service))).Network().WaitProxiedAsync(await VipAsync(service), $"http://{service}:8080/");
        }
    }

    [Test]
    public async Task Every_host_serves_a_domain_and_passes_on_the_client_address([Values("shop", "store")] string service)
    {
        foreach (var host in Hosts)
            foreach (var (server, client) in new[] { (Lab.Address(host), Client4), (Lab.Address6(host), Client6) })
            {
                var echo = await Lab.Client.EchoAsync(server, $"http://{service}.test/");
                Assert.That(echo.Task, Does.StartWith($"{service}."));
                Assert.That(echo.Headers["x-forwarded-for"], Is.EqualTo(client));
            }
    }

    [Test]
    public async Task A_host_and_a_task_reach_a_domain_through_the_address_of_a_host([Values("shop", "store")] string service)
    {
        var (task, url) = (await TaskOfAsync(service), $"http://{service}.test/");
        foreach (var host in Hosts)
            foreach (var (from, address) in new[]
            {
                (Lab.Host(host), "127.0.0.1"), (Lab.Host(host), Lab.Address(host)), (task.Network(), Lab.Address(host)),
                (task.Network(), Lab.Address6(host)),
            })
                Assert.That((await from.EchoAsync(address, url)).Task, Does.StartWith($"{service}."), address);
    }

    [Test]
    public async Task A_call_to_a_mesh_port_goes_through_the_proxy_and_names_its_caller([Values("shop", "store")] string service)
    {
        var caller = await TaskOfAsync(Other(service));
        string[] addresses = [await VipAsync(service), (await Cluster.LookUpAsync(caller, service, "ahostsv6")).Single()];
        foreach (var (address, source) in addresses.Zip(caller.AddressesOn("app")))
        {
            var echo = await caller.Network().EchoAsync(address, $"http://{service}:8080/");
            Assert.That(echo.Task, Does.StartWith($"{service}."));
            Assert.That(echo.Headers["x-swarmnet-caller"], Does.Contain(Other(service)));
            Assert.That(echo.Headers["x-swarmnet-caller-address"], Is.EqualTo(source));
        }
    }

    [Test]
    public async Task A_caller_reuses_the_source_port_of_a_connection_that_the_proxy_has_closed(
        [Values("ahostsv4", "ahostsv6")] string family)
    {
        var caller = await TaskOfAsync("shop");
        var addresses = await Task.WhenAll(Services.Select(
            async service => IPAddress.Parse((await Cluster.LookUpAsync(caller, service, family)).Single())));
        EndPoint source = new IPEndPoint(family == "ahostsv4" ? IPAddress.Any : IPAddress.IPv6Any, 0);
        using var limit = new CancellationTokenSource(Eventually.Patience);
        for (var call = 0; call < 8; call++)
        {
            using var socket = caller.Network().Tcp(source.AddressFamily);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.Bind(source);
            source = socket.LocalEndPoint!;
            await socket.ConnectAsync(addresses[call % addresses.Length], HttpBackend.Port, limit.Token);

            // With HTTP/1.0 the proxy closes first, so its end stays in TIME_WAIT.
            await socket.SendAsync("GET / HTTP/1.0\r\n\r\n"u8.ToArray(), limit.Token);
            using var reader = new StreamReader(new NetworkStream(socket));
            Assert.That(await reader.ReadToEndAsync(limit.Token), Does.Contain("x-swarmnet-caller"));
        }
    }

    [Test]
    public async Task The_proxy_is_unprivileged_and_its_listeners_are_not_reachable_directly()
    {
        var status = await File.ReadAllTextAsync($"/proc/{_gateway.Proxies(DockerHost)[0]}/status");
        Assert.That(status, Does.Contain($"Uid:\t{ProxyLaunch.User}\t").And.Contain("CapEff:\t0000000000000000"));
        var task = await TaskOfAsync("shop");
        foreach (var port in new[] { 8000, 8001, 8003 })
            Assert.That(await task.Network().ConnectErrorAsync("169.254.77.2", port), Is.EqualTo(SocketError.ConnectionRefused));
        Assert.That(await Lab.Client.ConnectErrorAsync(Lab.Address(1), 443), Is.EqualTo(SocketError.ConnectionRefused));
    }

    [Test]
    public async Task A_rolling_update_fails_no_request_and_waits_for_one_of_20_seconds()
    {
        var tasks = await Task.WhenAll(Services.Select(service => Cluster.Api.WaitRunningAsync(service, 2)));
        await UnderLoadAsync(async () =>
        {
            // Each through the host that does not have the tasks.
            var slow = Services.Select((service, at) =>
                Lab.Client.PostAsync(Lab.Address(Hosts[1 - at]), $"http://{service}.test/sleep?20")).ToArray();
            foreach (var replicas in tasks)
                await Eventually.Get(
                    "the slow request at a task",
                    () => Task.WhenAll(replicas.Select(task => task.Network().FetchAsync("127.0.0.1", "http://task:8080/sleeping"))),
                    counts => counts.Contains("1"));
            await Task.WhenAll(Services.Select(service => _gateway.UpdateAsync(service, "--force")));
            Assert.That(await Task.WhenAll(slow), Is.All.EqualTo("slept"));
        });
        foreach (var (service, before) in Services.Zip(tasks))
            Assert.That((await Cluster.Api.WaitRunningAsync(service, 2)).Select(task => task.Id).Intersect(before.Select(task => task.Id)), Is.Empty);
    }

    [TestCase(2)]
    [TestCase(20, Category = "Long")]
    public async Task Killed_daemons_and_proxy_upgrades_fail_no_request_and_close_no_WebSocket(int upgrades)
    {
        using (var client = Lab.Client.ClientOf(Lab.Address(ProcessHost)))
        using (var socket = new ClientWebSocket())
        {
            await socket.ConnectAsync(new Uri("ws://shop.test/ws"), client, CancellationToken.None);
            await UnderLoadAsync(async () =>
            {
                foreach (var host in Hosts)
                {
                    var proxies = _gateway.Proxies(host);
                    await Cluster.Daemon(host).Kill9Async();
                    Assert.That(await socket.RoundTripAsync("killed"), Is.EqualTo("killed"));
                    await RestartAsync(host);
                    Assert.That(proxies, Is.SupersetOf(_gateway.Proxies(host)), "the new daemon adopts the proxy");
                }
                for (var upgrade = 0; upgrade < upgrades; upgrade++)
                    await _gateway.UpgradeProxiesAsync();
            });
            Assert.That(await socket.RoundTripAsync("upgraded"), Is.EqualTo("upgraded"));
        }
        await WaitForOneProxyEachAsync();
    }

    [Test]
    public async Task Without_a_proxy_the_kernel_balances_the_mesh_until_the_helper_has_restarted_it()
    {
        await WaitForOneProxyEachAsync();
        var (caller, address) = (await TaskOfAsync("shop"), await VipAsync("store"));
        string[] addresses = [address, (await Cluster.LookUpAsync(caller, "store", "ahostsv6")).Single()];
        var helper = _gateway.NetworkHelper(DockerHost);
        await Cluster.Daemon(DockerHost).Kill9Async();
        Programs.Kill(helper, "STOP");
        try
        {
            Programs.Kill(_gateway.Proxies(DockerHost).Single());
            await Eventually.Get(
                "a closed port", () => Lab.Client.ConnectErrorAsync(Lab.Address(DockerHost), 80), error => error == SocketError.ConnectionRefused);
            foreach (var (destination, source) in addresses.Zip(caller.AddressesOn("app")))
                Assert.That((await caller.Network().EchoAsync(destination, "http://store:8080/")).Peer, Is.EqualTo(source));

            var start = TimeProvider.System.GetTimestamp();
            Programs.Kill(helper, "CONT");
            await Lab.Client.WaitProxiedAsync(Lab.Address(DockerHost), "http://store.test/");
            await TestContext.Out.WriteLineAsync($"the gateway was back after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0.00} s");
            Assert.That((await caller.Network().EchoAsync(address, "http://store:8080/")).IsProxied);
        }
        finally
        {
            Programs.Kill(helper, "CONT");
            await RestartAsync(DockerHost);
        }
        Assert.That(_gateway.Proxies(DockerHost), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task Without_domains_and_mesh_ports_there_is_no_proxy_and_port_80_is_free()
    {
        var replicas = await Cluster.Api.WaitRunningAsync("store", 2);
        var slow = Lab.Client.FetchAsync(Lab.Address(DockerHost), "http://store.test/sleep?3");
        await Eventually.Get(
            "the slow request at a task",
            () => Task.WhenAll(replicas.Select(task => task.Network().FetchAsync("127.0.0.1", "http://task:8080/sleeping"))),
            counts => counts.Contains("1") || slow.IsCompleted);
        await Task.WhenAll(Services.Select(service => _gateway.UpdateAsync(
            service, "-d", "--domain-rm", $"{service}.test", "--http-port-rm", "8080",
            "--label-rm", "swarmnet.domain.port", "--label-rm", "swarmnet.domain.tls")));
        try
        {
            Assert.That(await slow, Is.EqualTo("slept"));
            await Eventually.True("no proxy", () => Hosts.All(host => _gateway.Proxies(host).IsEmpty));
            foreach (var host in Hosts)
            {
                Assert.That(await Lab.Client.ConnectErrorAsync(Lab.Address(host), 80), Is.EqualTo(SocketError.ConnectionRefused));
                (await Lab.RunAsync(host, "python3", "-c", "import socket; socket.socket().bind(('', 80))")).Succeeded();
            }
            var caller = await TaskOfAsync("shop");
            Assert.That((await caller.Network().EchoAsync(await VipAsync("store"), "http://store:8080/")).IsProxied, Is.False);
        }
        finally
        {
            await Task.WhenAll(Services.Select(service => _gateway.UpdateAsync(
                service, "-d", "--domain-add", $"{service}.test", "--http-port-add", "8080", "--domain-tls", "off", "--domain-port", "8080")));
        }
    }

    /// <summary>Runs the steps while clients call both services through both gateways and through the mesh.</summary>
    private async Task UnderLoadAsync(Func<Task> steps)
    {
        var caller = (await _gateway.CreateAsync("caller", ProcessHost, 1, "--network", "app")).Single();
        try
        {
            var mesh = (await Task.WhenAll(Services.Select(VipAsync))).Select(vip => IPEndPoint.Parse($"{vip}:8080"));
            await using var fresh = _gateway.Load("shop.test", keepsConnections: false);
            await using var kept = _gateway.Load("store.test", keepsConnections: true);
            await using var calls = SteadyLoad.StartKept(caller.Network(), mesh, aSecond: 25);
            SteadyLoad[] loads = [fresh, kept, calls];
            await Task.WhenAll(loads.Select(load => load.AnsweredMoreAsync(10)));
            await steps();
            await Task.WhenAll(loads.Select(load => load.AnsweredMoreAsync(10)));
            foreach (var result in await Task.WhenAll(loads.Select(load => load.EndAsync())))
            {
                Assert.That(result.Failures, Is.Empty);
                Assert.That(result.Answers.Keys, Is.All.EqualTo("ok"));
                await TestContext.Out.WriteLineAsync($"{result.Count} requests succeeded");
            }
        }
        finally
        {
            await _gateway.RunAsync("service", "rm", "caller");
        }
    }

    private async Task RestartAsync(int host)
    {
        var daemon = Cluster.Daemon(host);
        var logged = daemon.ReadLog().Length;
        await daemon.StartAgainAsync();
        await Eventually.True("the daemon's report of its proxy", () => daemon.ReadLog().AsSpan(logged).Contains("The proxy runs", StringComparison.Ordinal));
        foreach (var each in Hosts)
            await Cluster.WaitNodeAsync(each, "ready");
    }

    private Task WaitForOneProxyEachAsync() =>
        Eventually.True("one proxy on each host", () => Hosts.All(host => _gateway.Proxies(host).Length == 1));

    private async Task<TaskReading> TaskOfAsync(string service) => (await Cluster.Api.WaitRunningAsync(service, 2))[0];

    private Task<string> VipAsync(string service) => Cluster.VirtualAddressAsync(service, "app");

    private static string Other(string service) => Services.Single(other => other != service);
}
