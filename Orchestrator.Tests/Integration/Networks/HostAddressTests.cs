using System.Net;
using System.Net.Sockets;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Two encrypting hosts whose own network uses link-local addresses, or has a small MTU.</summary>
[NonParallelizable]
[Category("Lab"), Category("Long")]
public sealed class HostAddressTests
{
    private const string AddRoutes =
        "ip route add 169.254.0.0/16 dev eth0 metric 100; ip route add fd77::/64 dev eth0 metric 100";

    private static readonly PortConfig Web = new() { Target = 80, Published = 8080 };

    private RouterLab _lab = null!;

    private LabHost Host => _lab.Hosts[0];

    [SetUp]
    public async Task UpAsync()
    {
        var program = WireGuardGo.Require();
        _lab = await RouterLab.CreateAsync(hosts: 2);
        _lab.AddNetwork(1, RouterLab.Network);
        _lab.AddService("web", RouterLab.Network, Web);
        foreach (var host in _lab.Hosts)
        {
            await RouterLab.RestartAsync(host, settings => settings with
            {
                WireGuardProgram = program, TunnelDevice = $"sn1z{host.Number}p{Environment.ProcessId % 100000}",
            });
            await Eventually.True("a key", () => host.Network.Description.PublicKey.Length > 0);
        }
    }

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task Ranges_that_the_host_routes_are_left_alone([Values] bool usesIpv6)
    {
        _lab.UsesIpv6 = usesIpv6;
        await OnHostAsync(AddRoutes);
        var before = await RoutesAsync();
        var rules = await OnHostAsync("ip rule; ip -6 rule; nft list ruleset");

        var web = await _lab.StartAsync(1, "web", RouterLab.Network);

        Assert.That(await RoutesAsync(), Is.EqualTo(before));
        await AssertAllPathsAsync(web);
        await Host.StopAsync();
        await Host.RemoveAsync();
        Host.Start();
        Assert.That(await OnHostAsync("ip rule; ip -6 rule; nft list ruleset"), Is.EqualTo(rules));
    }

    [Test]
    public async Task A_firewall_may_reject_link_local_output()
    {
        await OnHostAsync("""
            nft 'table inet own { chain out { type filter hook output priority 10; ip daddr 169.254.0.0/16 reject; }; }'
            """);

        await AssertAllPathsAsync(await _lab.StartAsync(1, "web", RouterLab.Network));
    }

    [Test]
    public async Task A_range_that_the_host_starts_to_route_is_released_after_its_last_connection()
    {
        var web = await _lab.StartAsync(1, "web", RouterLab.Network);
        using var client = _lab.ClientSpace.Tcp(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Parse(Host.Address), 8080);
        await OnHostAsync(AddRoutes);

        await RestartAsync();
        await AssertAllPathsAsync(web);
        Assert.That(await RouterLab.SayAsync(client), Does.StartWith("web.11"));
        client.Close();

        await RestartAsync();
        await Eventually.Get("no route through sn0", RoutesAsync, routes => !routes.Contains("sn0"));
    }

    [Test]
    public async Task A_router_that_is_no_longer_needed_also_releases_the_range()
    {
        await _lab.TellAsync();
        _lab.Services.Clear();
        _lab.Networks.Clear();
        await _lab.TellAsync();
        await OnHostAsync(AddRoutes);

        await RestartAsync();

        await Eventually.Get("no route through sn0", RoutesAsync, routes => !routes.Contains("sn0"));
    }

    [TestCase("nft flush ruleset")]
    [TestCase("ip rule flush; ip rule add pref 32766 lookup main")]
    public async Task Tasks_reach_each_other_without_a_daemon_after(string command)
    {
        var near = await _lab.StartAsync(1, "web", RouterLab.Network);
        var far = await _lab.StartAsync(2, "web", RouterLab.Network);
        await Host.StopAsync();
        await OnHostAsync(command);

        var response = await RouterLab.AskAsync(near.Space, far.Address, 80);

        Host.Start();
        Assert.That(response, Does.StartWith("web.12"));
    }

    [TestCase(1440, 1310)]
    [TestCase(1300, 1280)]
    public async Task The_MTU_follows_the_route_to_a_peer_and_the_device_stays(int route, int expected)
    {
        var web = await _lab.StartAsync(1, "web", RouterLab.Network);
        var router = await _lab.RouterOfAsync(Host);
        var index = (await _lab.RunAsync(router, "ip", "link", "show", "vx0")).Split(':')[0];
        await OnHostAsync($"ip route add {_lab.Hosts[1].Address} dev eth0 mtu {route}");

        await RestartAsync();

        Assert.That(
            await _lab.RunAsync(router, "ip", "link", "show", "vx0"),
            Does.StartWith($"{index}:").And.Contain($" mtu {expected} "));
        await AssertAllPathsAsync(web);
    }

    [TestCase(1450, 1320)]
    [TestCase(9000, 1370)]
    public async Task Behind_NAT_the_MTU_is_that_of_the_route_up_to_1500(int device, int expected)
    {
        await OnHostAsync($"ip -4 addr flush dev eth0; ip addr add 10.97.0.9/24 dev eth0; ip link set eth0 mtu {device}");

        var web = await _lab.StartAsync(1, "web", RouterLab.Network);

        Assert.That(
            await _lab.RunAsync($"/proc/{web.Process.Id}/ns/net", "ip", "link", "show", "eth0"),
            Does.Contain($" mtu {expected} "));
    }

    private async Task AssertAllPathsAsync(LabTask web)
    {
        var local = Web with { Published = 9000, Mode = PublishMode.Host, HostIp = "127.0.0.1" };
        Host.Network.Publish([new(web.Row.Id, web.Row.Addresses, [local])]);
        await _lab.TellAsync();
        string[] responses =
        [
            await RouterLab.AskAsync(_lab.ClientSpace, Host.Address, 8080),
            await RouterLab.AskAsync(_lab.ClientSpace, Host.Address6, 8080),
            await RouterLab.AskAsync(_lab.ClientSpace, _lab.Hosts[1].Address, 8080),
            await RouterLab.AskAsync(Host.Space, "127.0.0.1", 8080),
            await RouterLab.AskAsync(Host.Space, "::1", 8080),
            await RouterLab.AskAsync(Host.Space, "127.0.0.1", 9000),
        ];
        Assert.That(responses, Has.All.StartWith("web.11"));

        // The reset from a closed port shows that both directions work.
        foreach (var outside in new[] { RouterLab.Client, RouterLab.Client6, Host.Address })
            Assert.That(
                await RouterLab.AskAsync(web.Space, outside, 7000), Is.EqualTo(nameof(SocketError.ConnectionRefused)),
                outside);
    }

    private async Task RestartAsync()
    {
        await RouterLab.RestartAsync(Host, static settings => settings);
        await _lab.TellAsync();
    }

    private Task<string> RoutesAsync() =>
        OnHostAsync("ip route show table all root 169.254.0.0/16; ip -6 route show table all root fd77::/64");

    private Task<string> OnHostAsync(string script) => _lab.RunAsync(Host.Path, "sh", "-ec", script);
}
