using System.Net;
using System.Net.Sockets;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Published ports beside the firewall, routing and programs of the host's owner, with real packets.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class HostSettingsTests
{
    private const string Answer = "web.11 sees 192.0.2.10";
    private const string Refused = nameof(SocketError.ConnectionRefused);
    private const string Dropped = "no answer";
    private static readonly PortConfig Web = new() { Target = 80, Published = 8080 };

    private RouterLab _lab = null!;

    private LabHost Host => _lab.Hosts[0];

    [SetUp]
    public async Task UpAsync()
    {
        _lab = await RouterLab.CreateAsync(hosts: 1);
        _lab.AddNetwork(1, RouterLab.Network);
        _lab.AddService("web", RouterLab.Network, Web);
        await OnHostAsync("echo 0 >/proc/sys/net/ipv4/ip_forward");
    }

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task DOCKER_USER_applies_and_loses_the_rules_of_an_earlier_release()
    {
        await OnHostAsync("""
            iptables -P FORWARD DROP; iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER
            iptables -A DOCKER-USER -i sn0 -j ACCEPT; iptables -A DOCKER-USER -o sn0 -j ACCEPT
            iptables -A DOCKER-USER -s 192.0.2.0/24 -j REJECT
            """);
        await StartAsync();
        Assert.That(await AskAsync(8080), Is.EqualTo(Refused));
        await OnHostAsync("iptables -F DOCKER-USER");
        Assert.That(await AskAsync(8080), Is.EqualTo(Answer));
    }

    [Test]
    public async Task Firewalls_that_close_the_engines_ports_close_a_service_until_the_owner_opens_it()
    {
        await OnHostAsync("""
            iptables -N DOCKER-USER; iptables -A FORWARD -j DOCKER-USER
            iptables -A DOCKER-USER -d 172.16.0.0/12 -j REJECT
            ip6tables -A INPUT -p ipv6-icmp -j ACCEPT; ip6tables -A INPUT -j REJECT; ip6tables -A FORWARD -j REJECT
            """);
        var web = await StartAsync();
        Assert.That(await AskBothAsync(), Has.All.EqualTo(Refused));
        Assert.That(await RouterLab.AskAsync(web.Space, Host.Address, 8080), Does.StartWith("web.11"));
        using var server = _lab.ClientSpace.Tcp(AddressFamily.InterNetworkV6);
        server.Bind(new IPEndPoint(IPAddress.IPv6Any, 7000));
        server.Listen();
        using var outbound = web.Space.Tcp(AddressFamily.InterNetworkV6);
        await outbound.ConnectAsync(IPAddress.Parse(RouterLab.Client6), 7000).WaitAsync(Eventually.Patience);

        await OnHostAsync("""
            iptables -I DOCKER-USER -o sn0 -p tcp --dport 8080 -j RETURN
            ip6tables -I INPUT -p tcp --dport 8080 -j ACCEPT
            """);
        Assert.That(await AskBothAsync(), Is.EqualTo(new[] { Answer, "web.11 sees fd02::10" }));

        Task<string[]> AskBothAsync() =>
            Task.WhenAll(AskAsync(8080), RouterLab.AskAsync(_lab.ClientSpace, Host.Address6, 8080));
    }

    [Test]
    public async Task A_port_on_loopback_is_unreachable_for_a_neighbour()
    {
        var web = await StartAsync();
        var port = Web with { Published = 9000, Mode = PublishMode.Host, HostIp = "127.0.0.1" };
        Host.Network.Publish([new(web.Row.Id, web.Row.Addresses, [port])]);
        await _lab.TellAsync();
        await _lab.RunAsync(_lab.Fabric, "sh", "-ec", $"""
            ip addr flush dev lo; echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
            ip route add 127.0.0.1 via {Host.Address}; ip route add 169.254.77.0/24 via {Host.Address}
            """);
        var entry = NodeAgent.Networks.Firewall.LocalPortPlan.Empty.Next([new(web.Row.Id, [], [port])])
            .Ports[0].RouterIps[0];
        var neighbour = new NetworkSpace(_lab.Fabric);

        Assert.That(await RouterLab.AskAsync(Host.Space, "127.0.0.1", 9000), Does.StartWith("web.11"));
        Assert.That(await RouterLab.AskAsync(neighbour, Host.Address, 8080), Does.StartWith("web.11"));
        Assert.That(
            await Task.WhenAll(RouterLab.AskAsync(neighbour, "127.0.0.1", 9000), RouterLab.AskAsync(neighbour, $"{entry}", 9000)),
            Has.All.EqualTo(Dropped));
    }

    [TestCase(false, Dropped)]
    [TestCase(true, Refused)]
    [Category("Long")]
    public async Task The_host_routes_between_its_interfaces_only_if_it_did_before(bool wasRouter, string expected)
    {
        if (wasRouter)
            await OnHostAsync("cd /proc/sys/net; echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding");
        await StartAsync();
        await MoveClientBehindHostAsync("lan0");

        // The next daemon finds forwarding enabled and the filter gone.
        await OnHostAsync("nft flush ruleset");
        await RouterLab.RestartAsync(Host, static settings => settings);
        await _lab.TellAsync();

        Assert.That(await AskAsync(8080), Does.StartWith("web.11"));
        Assert.That(await AskThroughHostAsync(), Has.All.EqualTo(expected));
        await Host.Network.RemoveAsync(CancellationToken.None);
        Assert.That(await OnHostAsync("cat /proc/sys/net/ipv4/ip_forward"), Is.EqualTo(wasRouter ? "1\n" : "0\n"));
    }

    [TestCase(false, Refused)]
    [TestCase(true, Dropped)]
    [Category("Long")]
    public async Task A_bridge_is_routed_unless_it_was_in_use_without_forwarding(bool existed, string expected)
    {
        if (existed)
            await MoveClientBehindHostAsync("br7");
        await StartAsync();
        if (!existed)
            await MoveClientBehindHostAsync("br7");
        Assert.That(await AskThroughHostAsync(), Has.All.EqualTo(expected));
    }

    [Test]
    [Category("Long")]
    public async Task At_boot_IPv4_forwarding_is_left_to_the_engine()
    {
        await RouterLab.RestartAsync(Host, static settings => settings with { EngineBootTime = TimeSpan.MaxValue });
        await StartAsync();
        Assert.That(await OnHostAsync("cd /proc/sys/net; cat ipv4/ip_forward ipv6/conf/all/forwarding"), Is.EqualTo("0\n1\n"));
    }

    [TestCase("10.97.0.1")]
    [TestCase("fd97::1")]
    [Category("Long")]
    public async Task A_UDP_sender_follows_a_port_that_is_published_and_withdrawn(string address)
    {
        await StartAsync();
        using var client = _lab.ClientSpace.Make(() => new Socket(SocketType.Dgram, ProtocolType.Udp));
        await client.ConnectAsync(IPAddress.Parse(address), 8080);
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo(Refused));
        await PublishAsync(Web with { Protocol = PortProtocol.Udp });
        Assert.That(await RouterLab.SayAsync(client), Does.StartWith("web.11"));
        await PublishAsync(Web);
        Assert.That(await RouterLab.SayAsync(client), Is.EqualTo(Refused));
    }

    [TestCase("127.0.0.53", 53, true, 0)]
    [TestCase("127.0.0.53", 53, false, 0)]
    [TestCase("127.0.0.1", 9000, true, 1)]
    [TestCase("fd97::1", 9000, true, 1)]
    [Category("Long")]
    public async Task A_program_on_one_address_keeps_only_that_address(string address, int port, bool isFirst, int reported)
    {
        await StartAsync();
        if (!isFirst)
            await PublishAsync(Web with { Published = (uint)port });
        var end = new IPEndPoint(IPAddress.Parse(address), port);
        using var program = Host.Space.Tcp(end.AddressFamily);
        program.Bind(end);
        program.Listen();
        await PublishAsync(Web with { Published = (uint)port });

        Assert.That(await AskAsync(port), Is.EqualTo(Answer));
        using var local = Host.Space.Tcp(end.AddressFamily);
        await local.ConnectAsync(end);
        using var accepted = await program.AcceptAsync().WaitAsync(Eventually.Patience);
        Assert.That(Host.Network.Description.PortConflicts.ToArray(), Has.Length.EqualTo(reported).And.All.StartsWith($"tcp/{end} "));
    }

    [Test]
    [Category("Long")]
    public async Task A_task_with_strict_rp_filter_is_reached_on_its_second_interface()
    {
        _lab.AddNetwork(2, "back", isInternal: true);
        _lab.TaskSetup = "echo 1 | tee /proc/sys/net/ipv4/conf/*/rp_filter";
        await _lab.StartAsync(1, "web", "back", RouterLab.Network);
        Assert.That(await AskAsync(8080), Is.EqualTo(Answer));
    }

    [Test]
    public async Task A_node_reports_the_routes_of_all_tables_but_no_default_route()
    {
        await StartAsync();
        await OnHostAsync("ip route add 0.0.0.0/1 dev eth0; ip route add 10.8.0.0/16 dev eth0 table 52");
        await Eventually.True("the new route", () => Host.Network.Description.Routes.Contains("10.8.0.0/16"));
        Assert.That(Host.Network.Description.Routes, Is.EqualTo(new[] { "10.8.0.0/16", "10.97.0.0/24", "10.97.0.1/32" }));
    }

    private Task<LabTask> StartAsync() => _lab.StartAsync(1, "web", RouterLab.Network);

    private Task<string> AskAsync(int port) => RouterLab.AskAsync(_lab.ClientSpace, Host.Address, port);

    private Task<string> OnHostAsync(string script) => _lab.RunAsync(Host.Path, "sh", "-ec", script);

    private Task PublishAsync(PortConfig port)
    {
        _lab.Services["web"] = _lab.Services["web"] with { Ports = [port] };
        return _lab.TellAsync();
    }

    /// <summary>Nothing listens there: a refusal shows that packets pass in both directions.</summary>
    private Task<string[]> AskThroughHostAsync() => Task.WhenAll(
        RouterLab.AskAsync(_lab.ClientSpace, "10.97.0.254", 1), RouterLab.AskAsync(_lab.ClientSpace, "fd97::254", 1));

    /// <param name="device"><c>lan0</c>, or a bridge to put it in</param>
    private async Task MoveClientBehindHostAsync(string device)
    {
        await OnHostAsync("echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad");
        await _lab.RunAsync(_lab.Fabric, "sh", "-ec", $"""
            ip link set cl down; ip link set cl name lan0; ip link set lan0 netns {Host.Path}
            ip route add 192.0.2.0/24 via {Host.Address}; ip route add fd02::/64 via {Host.Address6}
            """);
        if (device != "lan0")
            await OnHostAsync($"ip link add {device} up type bridge; ip link set lan0 master {device}");
        await OnHostAsync($"ip link set lan0 up; ip addr add 192.0.2.1/24 dev {device}; ip addr add fd02::1/64 dev {device} nodad");
    }
}
